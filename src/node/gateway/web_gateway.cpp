// The functions of cluster/gateway.hpp that need no API of another system.
#include <utility>

#include "cluster/gateway.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/http_api.hpp"

namespace cluster {

std::shared_ptr<Gateway> web_gateway(GatewayOptions options) {
  return gateway::make_gateway(std::move(options), {});
}

Endpoint gateway_endpoint(const Gateway& gateway) { return gateway.endpoint(); }

}  // namespace cluster
