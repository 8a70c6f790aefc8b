// Lists node pools with their machines.
#pragma once

#include "api/wire/pool_messages.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {

wire::PoolRows pool_rows(const View&, const wire::GetPools&, const registry::CallerRights&);

}  // namespace cluster::operators
