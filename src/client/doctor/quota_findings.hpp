// Finds limits that name a resource which no agent offers, and teams above their default for ports.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_quota_names(Call);
Op<std::vector<Finding>> check_team_ports(Call);

}  // namespace cluster::calls
