// Lists the workloads that have host privileges, and the grants that lack the right `host`.
#pragma once

#include "api/wire/access_messages.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

wire::HostPrivilegeRows host_privilege_rows(const View&, const registry::CallerRights&);

}  // namespace cluster::operators
