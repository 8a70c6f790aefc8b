// Keys of ACME accounts: ECDSA on P-256, as PEM text.
#pragma once

#include <string>

#include "cluster/result.hpp"

namespace cluster::net {

// Returns an "EC PRIVATE KEY", which every version of lego reads.
Result<std::string> make_account_key();
// Returns the JWK thumbprint (RFC 7638), with which responses to challenges end.
Result<std::string> account_thumbprint(const std::string& key);

}  // namespace cluster::net
