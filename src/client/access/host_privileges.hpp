// The client's queries about the right `host`. They also work with masters that do not know it.
#pragma once

#include <vector>

#include "api/model/access.hpp"
#include "client/call.hpp"
#include "cluster/client/access.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<PermissionCheck> check_host_right(Call, AccessObject);

// Returns the findings of `cluster doctor` for a cluster that has grants but no enforcement.
Op<std::vector<Finding>> advise_host_enforcement(Call);

}  // namespace cluster::calls
