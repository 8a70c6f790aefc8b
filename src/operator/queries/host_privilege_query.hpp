// Lists the workloads and the grants that enforcement of the right `host` concerns.
#pragma once

#include "operator/queries/queries.hpp"
#include "wire/access_messages.hpp"

namespace cluster::operators {

wire::HostPrivilegeRows host_privilege_rows(const View&, const registry::CallerRights&);

}  // namespace cluster::operators
