// Answers queries about services from a view of the state.
#pragma once

#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {

wire::ServiceRows service_rows(const View&, const wire::GetServices&,
                               const registry::CallerRights&);

}  // namespace cluster::operators
