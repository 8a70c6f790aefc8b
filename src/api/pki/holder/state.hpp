// Defines the stored state of a certificate's holder, and its decisions. It does no IO.
#pragma once

#include <string>
#include <vector>

#include "api/pki/records.hpp"

namespace cluster::pki {

struct Greeting;

// The file identity.json.
struct HolderState {
  IdentityInfo identity{};
  std::string certificate{};
  Trust trust{};
  std::uint32_t confirmed_step = 0;  // The leader knows that it has stored this one.
  std::string token{};               // The id of the last token.
  std::vector<std::string> seeds{};  // That token's addresses.
  // The fingerprint of the first CA. It identifies the cluster after a restore has undone a
  // rotation.
  std::string origin{};
  std::string agent{};
  std::string namesake{};                  // See `Credentials::namesake`.
  std::vector<std::string> agent_hosts{};  // Others reach its agent at these.
  // The rest is for masters, but an agent may request further `hosts` too.
  std::string endpoint{};
  std::vector<std::string> hosts{};
  std::string member_token{};
  bool is_founding = false;                // Its CA is not in the cluster's state yet.
  std::vector<std::string> local_hosts{};  // The advertised hosts that this machine has had.
  std::string retired_agent{};  // If the node's agent still has this id, it takes a new one.
  CLUSTER_FIELDS(identity, certificate, trust, confirmed_step, token, seeds, origin, agent,
                 endpoint, hosts, member_token, is_founding, namesake, agent_hosts, local_hosts,
                 retired_agent)

  std::vector<Endpoint> masters() const;
  // Returns half of the certificate's lifetime, or `now` if it must be replaced at once.
  WallTime renewal_time(WallTime now) const;
  // Fails if the certificate is due only because this clock differs from the master's. A new one
  // would then be due at once too.
  Result<void> check_renewal(const Greeting&, WallTime now) const;
  std::vector<std::string> requested_hosts() const;
  bool was_local(const std::string& host) const;
  Request renewal() const;
  void accept(const Response&);
};

// The greeting of a peer that claims to be a master.
struct Greeting {
  Endpoint endpoint{};
  std::string certificate{};  // The peer has its key.
  Response hello{};
};

// These fail unless the peer is a master of the cluster that the token or the trust describes.
Result<void> verify_for_token(const Greeting&, const std::string& fingerprint, WallTime now);
// `signer` is the certificate of the key that the shared secret gives.
Result<void> verify_for_secret(const Greeting&, const std::string& signer, WallTime now);
Result<void> verify_for_holder(const Greeting&, const Trust&, WallTime now);

Error revocation_error(const IdentityInfo&);

}  // namespace cluster::pki
