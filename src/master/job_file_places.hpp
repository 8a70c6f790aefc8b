// Says which files of jobs depend on agents that leave, and whether they have another place. Pure.
#pragma once

#include <set>
#include <vector>

#include "api/wire/job_file_messages.hpp"
#include "master/live_view.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

// True unless the agent is known to lack the feature. After a failover that is unknown for a while.
bool may_move_job_files(const LiveView&, const AgentId&);

// Describes the files on the agents in `leaving`, as if these were drained together. Without any,
// it describes the agents that are drained or belong to a pool.
std::vector<wire::JobFileHolder> job_file_holders(const ClusterView&, const LiveView&,
                                                  const std::set<AgentId>& leaving,
                                                  const registry::CallerRights&);

}  // namespace cluster::master
