// Combines consecutive launches of jobs' tasks into one log entry, and likewise their ends and
// acknowledgements. The core proposes and hears of each task on its own.
//
// A task's next command is proposed only after its last one is applied, so no entry changes a task
// twice. Nothing waits for a batch to fill: it holds what one turn of the loop has proposed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "api/model/commands.hpp"
#include "master/parts/proposals.hpp"

namespace cluster::master {

class TaskBatcher {
 public:
  TaskBatcher(Proposals& proposals, std::size_t entry_size_max)
      : proposals_(proposals), entry_size_max_(entry_size_max) {}

  // Moves the command and `done` into a batch, if it is of such a kind. Otherwise it
  // flushes and returns false, and the caller adds the command to the proposals.
  bool take(ClusterCommand&, Proposals::Done& done);
  // Adds the open batch to the proposals.
  void flush();

 private:
  bool take_launch(TaskRecord&, Proposals::Done&);
  // Makes room for an end or an acknowledgement; returns false if it belongs in no batch.
  bool admit_end(const TaskKey&, std::size_t size);
  void propose_launches(std::vector<TaskRecord>, std::vector<Proposals::Done>);
  std::size_t ends_count() const { return ends_.ends.size() + ends_.acknowledged.size(); }

  Proposals& proposals_;
  const std::size_t entry_size_max_;
  // The open batch has either launches or ends.
  std::vector<TaskRecord> launches_;
  std::vector<Proposals::Done> callbacks_;  // One for each launch.
  EndTasks ends_;
  std::size_t size_ = 0;
};

// Returns the tasks that an applied entry has refused.
Proposals::RefusedTasks refused_tasks_of(const std::vector<ClusterEvent>&);

}  // namespace cluster::master
