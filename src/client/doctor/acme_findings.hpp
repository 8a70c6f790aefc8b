// Finds the hosts for which ingresses fail to get or renew a certificate.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_acme_orders(Call);

}  // namespace cluster::calls
