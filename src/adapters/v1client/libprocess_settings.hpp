// Reads the settings that users of Mesos' native library know: environment variables that begin
// with LIBPROCESS_.
#pragma once

#include <functional>
#include <optional>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster::v1client {

// `variable` returns the value of an environment variable, or null.
using Environment = std::function<const char*(const char*)>;
const char* own_variable(const char* name);  // That of this process.

// Returns the certificates for all connections; none: plain text. LIBPROCESS_SSL_ENABLED turns
// encryption on, and needs LIBPROCESS_SSL_CA_FILE. _CERT_FILE and _KEY_FILE are optional.
Result<std::optional<CertificateFiles>> read_tls_settings(const Environment& variable);

struct OwnAddress {
  Endpoint listen{};     // LIBPROCESS_IP and _PORT.
  Endpoint advertise{};  // Others use it: LIBPROCESS_ADVERTISE_IP and _PORT, or the same.
};

// Without LIBPROCESS_IP, the host is the address of this machine's name. Without LIBPROCESS_PORT,
// the port is 0.
Result<OwnAddress> read_own_address(const Environment& variable);

}  // namespace cluster::v1client
