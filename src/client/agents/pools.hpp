// The calls of `Client` for node pools.
#pragma once

#include <string>
#include <vector>

#include "client/call.hpp"
#include "cluster/client/pools.hpp"

namespace cluster::calls {

Op<std::vector<PoolInfo>> list_pools(Call, std::string name);  // An empty name lists all pools.

}  // namespace cluster::calls
