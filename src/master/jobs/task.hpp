// Turns a instance of a job into a task: its id, command, environment and labels.
#pragma once

#include <string>
#include <vector>

#include "api/model/job.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/records.hpp"
#include "api/rules/stage_needs.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/task.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

using cluster::task_id_of;

// Returns "<job>/<stage>"; shortens the job's name if the result would be too long for a task's
// name.
std::string task_name_of(const JobSpec&, const StageSpec&);

TaskSpec task_of(const JobSpec&, const JobRef&);

// True if the stage's tasks go behind the router of this rootless agent although their mode is
// `bridge`. Only the router can keep other machines from their ports.
bool needs_router(const JobRecord&, const StageSpec&, const AgentRecord&);

// Tells the agent which ports of the placed task it must close, and where clients arrive, so that
// checks see what they see. Jobs of earlier state formats go without.
void protect_ports(TaskSpec&, const JobRecord&, const AgentRecord&, const ClusterState&);

// Adds what the tasks of these stages have left: results as variables, and where their files are.
// `features` are those of the task's agent, or null.
void add_outputs(TaskSpec&, const JobRecord&, const std::vector<std::size_t>& stages,
                 const ClusterState&, const std::vector<AgentFeature>* features);

// Clears the settings that the task can do without, unless its agent has these features.
void drop_optional_settings(TaskSpec&, const std::vector<AgentFeature>* features);

}  // namespace cluster::jobs
