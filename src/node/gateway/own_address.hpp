// The address at which others reach a gateway, the names that they use for it, and its certificate.
#pragma once

#include <optional>
#include "cluster/gateway.hpp"
#include "cluster/types.hpp"
#include "node/gateway/authentication.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

// `bound` is where the server listens.
Endpoint told_address(const GatewayOptions&, const Endpoint& bound);
// True if the options leave the host open, so that `told_address` has the machine's name.
bool has_open_host(const GatewayOptions&);

OwnNames own_names(const GatewayOptions&);

// Returns `GatewayOptions::tls`, by default with the certificates of the runtime.
Result<std::optional<Tls>> server_tls(const GatewayOptions&, runtime::Host&);

}  // namespace cluster::gateway
