// Gives a directory its first certificate: see `Credentials::enroll`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/enrollment.hpp"
#include "cluster/result.hpp"
#include "runtime/net/tls/shared_secret.hpp"

namespace cluster::pki {

Result<void> enroll(const std::string& directory, const Enrollment&);

// One attempt to join with the shared secret.
struct SecretJoin {
  const net::DerivedKeys& keys;
  std::vector<Endpoint> addresses{};
  std::uint32_t founders = 0;  // See `Request`.
  bool is_founder = false;
};
// Fails with `unreachable` or `no_leader` if a later attempt may succeed.
Result<void> enroll(const std::string& directory, const Enrollment&, const SecretJoin&);

}  // namespace cluster::pki
