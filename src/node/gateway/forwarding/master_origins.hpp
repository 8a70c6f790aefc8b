// Asks the masters where they serve HTTP.
#pragma once

#include <vector>

#include "cluster/op.hpp"
#include "node/gateway/forwarding/leader_relay.hpp"

namespace cluster {
class Client;
}

namespace cluster::gateway {

// Yields the leader, followed by the other masters that respond if `with_followers` is set. Fails
// with `not_found` if the leader serves no HTTP to this machine.
Op<std::vector<HttpOrigin>> find_master_origins(const Client&, bool with_followers);

// Returns the address from which this machine reaches a numeric address, or an empty text.
std::string local_host_towards(const Endpoint& peer);

}  // namespace cluster::gateway
