// The names of the secrets that ingresses share, below `acme_secrets` (ADR 0040). Each begins with
// an id of its CA and a slash, and ends with a host.
#pragma once

namespace cluster::wire {

inline constexpr const char* acme_certificates = "certificates/";
inline constexpr const char* acme_orders =
    "orders/";  // Counts the attempts since the last success.
inline constexpr const char* acme_failures =
    "failures/";  // Says why the latest attempt has failed.

}  // namespace cluster::wire
