// A CA that exists only for one run. security.cpp defines these functions.
#pragma once

#include <string>

#include "cluster/tls.hpp"
#include "runtime/net/tls/certificates.hpp"

namespace bench {

cluster::net::KeyAndCertificate new_authority();
cluster::Tls tls_of(const cluster::net::KeyAndCertificate& authority, const std::string& name);

}  // namespace bench
