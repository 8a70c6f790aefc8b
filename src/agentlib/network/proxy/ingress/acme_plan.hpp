// Decides which certificates an ingress orders by ACME, and when. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agentlib/network/proxy/ingress/route_selection.hpp"
#include "runtime/net/tls/certificates.hpp"

namespace cluster::proxy {

// Returns the hosts of these routes that a CA can validate by HTTP, and that `certified` does not
// cover. A service gets at most 100.
std::set<std::string> acme_hosts(const std::vector<IngressService>&,
                                 const std::vector<std::string>& certified);

// Returns the hosts that only fenced projects have. They lead to another cluster, so orders would
// fail, and the backoff would delay the certificate after the migration.
std::set<std::string> absent_hosts(const std::vector<IngressService>&);

struct AcmeHost {
  std::string name{};
  std::optional<net::Validity> certificate{};
  std::uint32_t attempts = 0;  // Counts the orders of all ingresses since the last success.
  WallTime attempted_at{};
};

// True in the last third of a certificate's lifetime.
bool needs_renewal(const net::Validity&, WallTime now);

// Returns the host to order now, or null. Renewals come first, and failing hosts last.
const AcmeHost* next_order(const std::vector<AcmeHost>&, WallTime now);

}  // namespace cluster::proxy
