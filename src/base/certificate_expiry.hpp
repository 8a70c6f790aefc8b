// Shows the expiry of a certificate in warnings and metrics.
#pragma once

#include <optional>
#include <string>

#include "cluster/client/certificate_expiry.hpp"
#include "cluster/metrics.hpp"

namespace cluster {

// "CA certificate expires at 2027-01-31T12:00:00Z"
std::string expiry_text(const CertificateExpiry&, WallTime now);

// Adds nothing for a process without TLS.
void add_certificate_metrics(const std::optional<CertificateExpiry>&, Metrics&);

}  // namespace cluster
