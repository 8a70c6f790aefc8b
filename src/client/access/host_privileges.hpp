// The client's queries about the right `host`. They also work with masters that do not know it.
#pragma once

#include "api/model/access.hpp"
#include "client/call.hpp"
#include "cluster/client/access.hpp"

namespace cluster::calls {

Op<PermissionCheck> check_host_right(Call, AccessObject);

}  // namespace cluster::calls
