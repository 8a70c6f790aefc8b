// Says which agents hold the outputs of jobs and the logs of their failures.
#pragma once

#include <set>

#include "api/model/records.hpp"

namespace cluster::registry {

// Returns an empty id if the job, which may be null, keeps no files of this task.
AgentId holder_of(const JobRecord*, const TaskRecord&);
std::set<AgentId> holders_of_outputs(const JobRecord&);

bool is_pool_agent(const AgentRecord&);
// True if files may move to this agent. An operator's deactivated agent stays, but a pool's leaves.
bool takes_job_files(const AgentRecord&);

}  // namespace cluster::registry
