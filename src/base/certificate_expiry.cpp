#include "base/certificate_expiry.hpp"

#include "base/metrics/metrics.hpp"
#include "cluster/text.hpp"

namespace cluster {

std::string expiry_text(const CertificateExpiry& expiry, WallTime now) {
  return std::string(expiry.is_ca ? "CA certificate" : "certificate") +
         (expiry.expires_at <= now ? " expired at " : " expires at ") +
         utc_text(expiry.expires_at).substr(0, 19) + "Z";
}

void add_certificate_metrics(const std::optional<CertificateExpiry>& expiry, Metrics& metrics) {
  if (!expiry) return;
  metrics.push_back(gauge("cluster_certificate_expiry_timestamp_seconds",
                          "When the certificate of this process or its CA expires.",
                          expiry->expires_at.time_since_epoch() / std::chrono::seconds(1)));
  metrics.push_back(gauge("cluster_certificate_expiring",
                          "1 if the certificate of this process must be renewed soon.",
                          expiry->is_due));
}

}  // namespace cluster
