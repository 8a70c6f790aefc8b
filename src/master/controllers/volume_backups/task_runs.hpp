// Runs a controller's `VolumeBackupTask`s, and cancels them when its term ends.
#pragma once

#include <cstddef>
#include <list>
#include <stop_token>
#include <string>
#include <vector>

#include "api/admin/volume_backup_task.hpp"
#include "master/control/controller.hpp"

namespace cluster::protection {

class TaskRuns {
 public:
  using Records = std::vector<StoredVolumeBackup>;

  explicit TaskRuns(master::ControllerContext& context) : context_(context) {}
  TaskRuns(const TaskRuns&) = delete;
  TaskRuns& operator=(const TaskRuns&) = delete;
  ~TaskRuns();

  // Adds the addresses and credentials. The keys are held until `done` was called, and then woken.
  void start(admin::VolumeBackupTask, const std::vector<std::string>& keys,
             master::Surroundings::Done<Records> done);
  bool has_room(const AgentId&) const;  // For another task of this agent.
  void cancel_on(const AgentId&);       // Lets the tasks fail that need this agent.

 private:
  struct Run {
    std::vector<AgentId> agents{};  // The first is that of the task.
    std::stop_source stop{};
  };

  master::ControllerContext& context_;
  std::list<Run> runs_;
};

// Returns the error as a text that fits into a document.
std::string problem_text(const Error&);

}  // namespace cluster::protection
