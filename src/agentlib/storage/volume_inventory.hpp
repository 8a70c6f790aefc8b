// Keeps the agent's report of its volumes up to date for the masters. A thread examines the disk
// regularly, because disks are mounted and restored without the agent.
//
// Threads: all methods block, and may be called from any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "agentlib/agent_modules.hpp"
#include "api/model/volume_identity.hpp"
#include "api/wire/monitor_messages.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

class ExternalStorage;

// Returns an empty claim if the task has none for this volume.
Result<VolumeClaim> claim_of_task(const TaskSpec&, const std::string& volume);

class VolumeInventory {
 public:
  using Observer = std::function<void(const std::string& report)>;

  // `directory` holds the agent's volumes. `external` may be null.
  VolumeInventory(std::string directory, std::shared_ptr<ExternalStorage> external,
                  AgentModules modules);

  // Returns the current `VolumeReport` as JSON, and passes each later one to the observer.
  std::string watch(Observer);
  // Call it before a task starts, so that the masters hear of its volumes before they hear of it.
  void refresh();
  // Carries out the actions `supersede` and `assign`.
  Result<void> change(const wire::ChangeVolume&);

 private:
  VolumeReport scan() const;

  const std::string directory_;
  const std::shared_ptr<ExternalStorage> external_;
  const AgentModules modules_;
  std::mutex mutex_;  // Guards the next two members, and keeps the reports in order.
  VolumeReport report_;
  Observer observer_;
  std::jthread watcher_;  // The last member, because it uses the others.
};

}  // namespace cluster::agentlib
