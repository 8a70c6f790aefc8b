// Finds workloads that run badly or not at all, from the event history and the ended jobs.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_recent_trouble(Call);  // OOM kills and lost readiness.
// Names the disks of unreachable agents that have last reported them as hung or failed.
Op<std::vector<Finding>> check_disks_of_absent_agents(Call);
Op<std::vector<Finding>> check_long_waits(Call);
Op<std::vector<Finding>> check_failing_schedules(Call);

}  // namespace cluster::calls
