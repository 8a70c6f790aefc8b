// GET /cluster/v1/services/NAME/instances: where a service can be reached.
#pragma once

#include "node/gateway/gateway.hpp"
#include "node/gateway/web/call.hpp"

namespace cluster::gateway {

// Responds with {"cursor": "...", "instances": [...]}. With the parameters `cursor`, of the last
// response, and `wait`, such as 30s, the response comes once something has changed, or after that
// time. Node thread of the leading master only.
void serve_instances(const MasterParts&, const WebCall&);

}  // namespace cluster::gateway
