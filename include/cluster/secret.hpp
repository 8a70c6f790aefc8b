// One secret that all copies of a program have, instead of certificate files.
//
//   export CLUSTER_SECRET=$(openssl rand -base64 32)
//
// A `Node` takes it in `Enrollment::secret`, and then gives each copy a certificate of its own,
// which can be revoked. A log, a registry or an agent without a node takes it from its runtime:
//
//   auto tls = cluster::tls_from_secret(cluster::secret_from_environment()).value();
//   auto runtime = cluster::Runtime::threads({.security = tls});
//
// A secret has at least 32 characters that look random. White space around it is ignored.
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"

namespace cluster {

std::string secret_from_environment();  // Returns the variable CLUSTER_SECRET, or "".
Result<std::string> make_secret();

// Returns mutual TLS with a CA that is derived from the secret. Whoever has the secret is trusted
// as any member or client, and only another secret locks a process out. Takes about 50 ms. Fails
// with `invalid_argument` if the secret could be guessed.
Result<Tls> tls_from_secret(std::string_view secret);

}  // namespace cluster
