// A connection that the host has handed over (cluster/connections.hpp), and the rules for the
// identity that comes with it.
#pragma once

#include <string>

#include "cluster/connections.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/transport.hpp"

namespace cluster::net {

struct HandedSocket {
  Descriptor socket;
  std::string received;
  AuthenticatedPeer peer;
  Endpoint address;
};

// Owns the socket, also if it fails with `invalid_argument`.
Result<HandedSocket> take_over(HostConnection);

// Fails with `permission` unless the peer may answer a dial to `member`, which may be none.
Result<void> check_dialed_peer(const AuthenticatedPeer&, NodeId member);

// Narrows the identity that the library's own handshake has `shown` to the one that the host has
// authenticated. Fails with `permission` if they contradict, or the peer may not use the lane.
Result<runtime::PeerIdentity> narrow_identity(runtime::PeerIdentity shown, const AuthenticatedPeer&,
                                              runtime::Lane);

}  // namespace cluster::net
