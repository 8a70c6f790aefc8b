// The external volumes of an agent, as its core sees them. `ExternalVolumes` of agentlib/volumes
// implements and describes the methods. Any thread may call them.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agentlib/launcher.hpp"
#include "api/model/volume_identity.hpp"
#include "api/wire/monitor_messages.hpp"
#include "cluster/agent_extensions.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class ExternalStorage {
 public:
  virtual ~ExternalStorage() = default;

  // Returns a launcher that reports the end of a task only after its volumes are released.
  virtual std::unique_ptr<Launcher> wrap(runtime::Host&, std::unique_ptr<Launcher> inner) = 0;
  // See `CsiPlugins` for these two.
  virtual std::vector<AgentFeature> with_features(std::vector<AgentFeature> all) const = 0;
  virtual void watch_plugins(std::function<void()> on_change) = 0;

  virtual bool is_unused() const = 0;
  virtual bool has(const std::string& name) const = 0;
  virtual std::map<std::string, CsiHandle> handles() const = 0;
  virtual void set_standing(std::string scope, bool is_registered) = 0;
  virtual void close() = 0;
  virtual Result<void> attach(const TaskSpec& task, bool is_restart, const PrepareCall& call) = 0;
  virtual std::vector<wire::VolumeRow> list() = 0;
  virtual Result<void> remove(const std::string& name) = 0;
  virtual Result<wire::VolumeProgress> snapshot(const std::string& name, const std::string& label,
                                                Duration wait) = 0;
  virtual std::string mount_of(const std::string& name) const = 0;
};

}  // namespace cluster::agentlib
