// Finds volumes whose scheduled backups are missing, late or failing.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_volume_backups(Call);

}  // namespace cluster::calls
