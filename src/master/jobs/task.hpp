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

// Makes the task's network checks connect to the address that its clients use.
void label_check_host(TaskSpec&, const Endpoint& agent);

// Adds what the tasks of these stages have left: results as variables, and where their files are.
// `features` are those of the task's agent, or null.
void add_outputs(TaskSpec&, const JobRecord&, const std::vector<std::size_t>& stages,
                 const ClusterState&, const std::vector<AgentFeature>* features);

// Clears the settings that the task can do without, unless its agent has these features.
void drop_optional_settings(TaskSpec&, const std::vector<AgentFeature>* features);

}  // namespace cluster::jobs
