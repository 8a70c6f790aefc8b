// Prints the shares of teams, for `cluster limits` and `cluster teams show`.
#pragma once

#include <vector>

#include "cluster/client/limits.hpp"

namespace cluster::app {

void print_team_shares(const std::vector<ShareUsage>&);

}  // namespace cluster::app
