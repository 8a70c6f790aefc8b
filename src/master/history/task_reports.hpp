// Finds events in those reports of agents that change the state of no task.
#pragma once

#include <optional>

#include "master/parts/parts.hpp"

namespace cluster::master {

// Returns the command to propose if the report says how a lost task has failed.
std::optional<ExplainLoss> explanation_of_loss(const Parts&, WallTime now, const AgentId&,
                                               const TaskKey&, const TaskStatus& report);

// Proposes an event if the agent has begun to restart the task in place since its last report.
void record_restart(const ClusterState&, const TaskKey&, const TaskStatus& last,
                    const TaskStatus& report, Effects&);

// Proposes an event for each OOM kill that is new in the report. `last` is none for the first
// report to this leader.
void record_oom_kills(const ClusterState&, const TaskKey&, const std::optional<TaskStatus>& last,
                      const TaskStatus& report, Effects&);

}  // namespace cluster::master
