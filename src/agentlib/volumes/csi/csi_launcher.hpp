// Reports the end of a task only after its external volumes are released on this machine, because
// the masters may then start it on another one. The task's preparation attaches them.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "agentlib/extensions/launcher_layer.hpp"
#include "agentlib/volumes/csi/external_volumes.hpp"
#include "base/files/workers.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class CsiLauncher final : public LauncherLayer {
 public:
  CsiLauncher(runtime::Host& host, std::unique_ptr<Launcher> inner,
              std::shared_ptr<ExternalVolumes> volumes);
  ~CsiLauncher() override;

  void start(LaunchObserver& observer, const std::vector<TaskRow>& known) override;
  void launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) override;
  void restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
               std::uint32_t restarts) override;

 private:
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override;
  void enter(const TaskKey& key, const Bytes& spec);

  runtime::Host& host_;
  const std::shared_ptr<ExternalVolumes> volumes_;
  std::uint64_t starts_ = 0;  // Calls of `start`.
  runtime::Lifeline lifeline_;
  Workers releases_;
};

}  // namespace cluster::agentlib
