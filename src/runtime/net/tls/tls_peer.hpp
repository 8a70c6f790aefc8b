// Reads the identity in a certificate, and checks whether it is the wanted peer.
#pragma once

#include <openssl/types.h>

#include <string>

#include "cluster/types.hpp"
#include "runtime/net/tls/handshake_priority.hpp"
#include "runtime/transport.hpp"

namespace cluster::net {

// The peer that a dialer wants to reach.
struct WantedPeer {
  Endpoint endpoint;
  runtime::Lane lane{};
  NodeId member;  // None: see `problem_with`.
  HandshakePriority priority = HandshakePriority::normal;
  bool may_resume = true;
};

// Returns `host` as certificates and handshakes write it: without a final dot. Empty for an
// address, which is not a name.
std::string dns_name_of(const std::string& host);

runtime::PeerIdentity identity_of(X509* certificate);

// Returns what is wrong with the identity of the peer; empty if nothing is. If a member was named,
// the peer must be that member. The lanes of agents and schedulers are served by any master, so
// there every member's certificate is accepted, and no other. On the admin lane agents answer too;
// they are identified by the endpoint's host.
std::string problem_with(X509* certificate, const WantedPeer&);

// Returns an empty string if the certificate is valid at this time.
std::string problem_of_time(X509* certificate);

// Explains a failed check of a certificate, from X509_STORE_CTX_get_error().
std::string describe_verification(int code, X509* certificate);

// Explains the peer's alert in a text that starts with "it".
std::string describe_alert(int alert);

}  // namespace cluster::net
