// The external volumes of an agent: which it knows, which tasks use them, and the work of the CSI
// plug-ins on them. A volume is mounted once, however many tasks use it.
//
// Threads: all methods may be called from any thread. Those that ask a plug-in block, and are for
// workers. Only one of them works on a volume at a time, as CSI demands.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/storage/external_storage.hpp"
#include "agentlib/storage/volume_record.hpp"
#include "agentlib/volumes/csi/csi_plugins.hpp"
#include "api/model/reservations.hpp"
#include "api/model/task_key.hpp"
#include "api/model/volume_identity.hpp"
#include "api/wire/monitor_messages.hpp"
#include "cluster/agent_extensions.hpp"
#include "cluster/logger.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

class ExternalVolumes final : public ExternalStorage,
                              public std::enable_shared_from_this<ExternalVolumes> {
 public:
  // Reads the records below the agent's directory.
  ExternalVolumes(std::string agent_directory, const std::vector<std::string>& sockets,
                  Logger logger);

  std::unique_ptr<Launcher> wrap(runtime::Host&, std::unique_ptr<Launcher> inner) override;
  std::vector<AgentFeature> with_features(std::vector<AgentFeature> all) const override {
    return plugins_.with_features(std::move(all));
  }
  void watch_plugins(std::function<void()> on_change) override {
    plugins_.watch(std::move(on_change));
  }

  bool is_unused() const override;  // True if there is no plug-in and no volume.
  bool has(const std::string& name) const override;
  std::map<std::string, CsiHandle> handles() const override;  // By name.
  // Names in the storage system are unique to the scope, which stands for the cluster.
  // Only an agent that the masters know takes volumes away from other machines: one that they have
  // given up must leave them to its successor.
  void set_standing(std::string scope, bool is_registered) override;
  // Interrupts all work, which the next agent continues.
  void close() override;

  // A task uses its volumes from `enter` until `leave`, which returns their names.
  void enter(const TaskKey& key, const TaskSettings& settings);
  std::vector<std::string> leave(const TaskKey& key);
  // Only these tasks use volumes from now on. Returns the volumes that are to be released.
  std::vector<std::string> replace_users(
      const std::vector<std::pair<TaskKey, TaskSettings>>& users);

  // These block. `attach` mounts the volumes of a task that has entered, and waits for a plug-in
  // that is away or busy. A cancellation lets the current call finish.
  Result<void> attach(const TaskSpec& task, bool is_restart, const PrepareCall& call) override;
  // Unmounts a volume unless a task uses it. Tries until that succeeds, or returns false after
  // `close`.
  bool release(const std::string& name);
  std::vector<wire::VolumeRow> list() override;
  Result<void> remove(const std::string& name) override;
  // Asks for the snapshot until it is ready or `wait` has passed.
  Result<wire::VolumeProgress> snapshot(const std::string& name, const std::string& label,
                                        Duration wait) override;

  // Returns where tasks find a volume that is attached.
  std::string mount_of(const std::string& name) const override;

 private:
  struct Volume {
    VolumeRecord record{};    // Without a driver: the volume is not known.
    bool is_damaged = false;  // Its record cannot be read.
    bool is_busy = false;     // A worker has its turn.
    std::string problem{};
    bool is_unreleased = false;  // `problem` is that it could not be released.
  };
  using Turn = std::shared_ptr<Volume>;  // Its holder alone may change the volume's record.

  Turn take_turn(const std::string& name, const std::stop_token& cancel);  // Null: cancelled.
  Turn take_free_turn(const std::string& name);                            // Needs the lock.
  Result<Turn> take_known(const std::string& name);
  Result<void> attach_once(const VolumeMount& mount, const VolumeClaim& claim, bool is_restart,
                           const std::stop_token& cancel);
  Result<void> release_once(const std::string& name);
  void measure(std::vector<wire::VolumeRow>& rows);
  Result<void> save(const std::string& name, Volume& volume, const VolumeRecord& record);
  Result<void> note(const std::string& name, Volume& volume, Result<void> outcome,
                    bool is_release = false);
  void add_user(const TaskKey& key, const TaskSettings& settings);  // Needs the lock.
  std::uint32_t users_of(const std::string& name) const;            // Needs the lock.
  std::string directory_of(const std::string& name) const;
  std::string scope() const;

  const std::string agent_directory_;
  const bool has_plugins_;
  Logger logger_;
  std::stop_source closing_;
  mutable std::mutex mutex_;  // Guards the members below, but for the plug-ins.
  std::condition_variable_any freed_;
  std::map<std::string, Volume> volumes_;
  std::map<TaskKey, std::set<std::string>> tasks_;  // The volumes that each uses.
  std::string scope_;
  bool is_registered_ = false;
  CsiPlugins plugins_;
};

}  // namespace cluster::agentlib
