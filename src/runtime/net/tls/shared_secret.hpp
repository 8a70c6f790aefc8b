// Derives keys from the secret that the copies of a program share (cluster/secret.hpp).
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "runtime/net/tls/certificates.hpp"

namespace cluster::net {

// Each derivation gives the same key and proof. Neither reveals the other, or the secret.
struct DerivedKeys {
  KeyAndCertificate authority;
  std::string proof;  // Takes the place of a join token's secret.
};

// Fails with `invalid_argument` if the secret could be guessed; the error never quotes it.
Result<DerivedKeys> derive_keys(std::string_view secret);
Result<Tls> tls_of(const DerivedKeys&);

}  // namespace cluster::net
