// The tasks of agents that are away or return: which are given up, and which continue.
#pragma once

#include <functional>
#include <string>

#include "master/parts/parts.hpp"

namespace cluster::master {

struct LossCause {
  std::string reason;
  std::string message;
};

// Proposes to end those open tasks of the agent as lost that `is_lost` selects.
void lose_tasks_if(Timestamp, const Parts&, const AgentId&, const LossCause&,
                   const std::function<bool(const TaskRecord&)>& is_lost, Effects&);
// The same for those that the agent does not report. They may have run, so they must not be sent.
void lose_unreported_tasks(Timestamp, const Parts&, const wire::RegisterAgentRequest&,
                           const LossCause&, Effects&);

// True if the process runs tasks, and all of them have ended for the masters.
bool runs_only_strays(const ClusterState&, const wire::RegisterAgentRequest&);

bool has_resumable_task(const ClusterState&, const AgentId&);
// Returns the reported tasks that should continue if they have no replacement.
ResumeTasks tasks_to_resume(const Parts&, const wire::RegisterAgentRequest&);

// Moves lost tasks to the history that can no longer be resumed. It reads a limited number from
// `first` on, and returns where the next call begins.
TaskId forget_replaced_tasks(const ClusterState&, const TaskId& first, Effects&);

}  // namespace cluster::master
