// Says which agents hold the outputs of jobs and the logs of their failures.
#pragma once

#include <set>
#include <vector>

#include "api/model/records.hpp"

namespace cluster::registry {

// Returns the agents with the files that the job, which may be null, keeps of this task. The
// current holder is first.
std::vector<AgentId> holders_of(const JobRecord*, const TaskRecord&);
std::set<AgentId> holders_of_outputs(const JobRecord&);

bool may_hold_files(const AgentRecord*);  // False if it is null or gone.
bool is_pool_agent(const AgentRecord&);
// True if files may move to this agent. An operator's deactivated agent stays, but a pool's leaves.
bool takes_job_files(const AgentRecord&);

}  // namespace cluster::registry
