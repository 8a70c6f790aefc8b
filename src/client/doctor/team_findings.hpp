// Finds removals of teams that have begun and not finished. They rest while no command runs.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_team_removals(Call);

}  // namespace cluster::calls
