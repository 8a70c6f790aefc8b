// Wires the task network, the proxy and the ingress of a node.
#pragma once

#include <memory>
#include <string>

#include "node/node_network.hpp"

namespace cluster::node {

Result<std::unique_ptr<NodeNetwork>> make_network_parts(runtime::Host&, NodeOptions&);

Result<void> check_service_addresses(const std::string& text);  // See `NodeOptions`.

}  // namespace cluster::node
