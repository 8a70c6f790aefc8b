// Finds deployments that would stop running instances for a version that cannot start. Pure.
//
// A deployment that starts new instances before it stops old ones is harmless, and may wait for
// capacity. The check reads only the agents that it needs, because it runs on the node thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/task/task_needs.hpp"
#include "master/service_rules/changes.hpp"

namespace cluster::services {

// Agents that are missing count as supporting everything.
using FeaturesByAgent = std::map<AgentId, Shared<std::vector<AgentFeature>>>;

// Returns the job of the version that the service has or is going to, or null.
const JobSpec* target_job(const ClusterState&, const ChangedService&);

// Returns why the deployment that this change begins must be rejected, or "".
std::string problem_of_capacity(const ClusterState&, const FeaturesByAgent&,
                                const ServiceRecord& before, const ChangedService&);

}  // namespace cluster::services
