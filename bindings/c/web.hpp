// Converts the options of a node's web UI.
#pragma once

#include "cluster/c.h"
#include "cluster/gateway.hpp"

namespace cluster::c {

// With `is_managed`, the default is HTTPS with the node's own certificate, and logins.
Result<GatewayOptions> taken_web(const cluster_web_options*, bool is_managed);

}  // namespace cluster::c
