// A master or an agent reports this about its own TLS certificate.
#pragma once

#include <chrono>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Warnings begin this long before a certificate expires that does not renew itself.
inline constexpr std::chrono::days certificate_warning_time{30};

struct CertificateExpiry {
  WallTime expires_at{};  // From then on, peers refuse new connections.
  bool is_ca = false;     // This is the expiry of a CA, so a new certificate from it does not help.
  bool is_managed = false;  // The cluster renews it.
  // It has less than 30 days left; or, if it is managed, less than a quarter of its lifetime.
  bool is_due = false;
  CLUSTER_FIELDS(expires_at, is_ca, is_managed, is_due)
  friend bool operator==(const CertificateExpiry&, const CertificateExpiry&) = default;
};

}  // namespace cluster
