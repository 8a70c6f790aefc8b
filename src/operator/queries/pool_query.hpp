// Lists node pools with their machines.
#pragma once

#include "operator/queries/queries.hpp"
#include "registry/state/access_control.hpp"
#include "wire/pool_messages.hpp"

namespace cluster::operators {

wire::PoolRows pool_rows(const View&, const wire::GetPools&, const registry::CallerRights&);

}  // namespace cluster::operators
