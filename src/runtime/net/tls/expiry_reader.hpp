// Finds out how long peers will accept the certificates of this process.
#pragma once

#include <memory>
#include <optional>

#include "cluster/client/certificate_expiry.hpp"
#include "cluster/tls.hpp"

namespace cluster::net {

class ExpiryReader {
 public:
  // Parses the certificates only when they have changed. Like a handshake, it keeps the last valid
  // set. None: there has been no such set.
  std::optional<CertificateExpiry> read(CertificateSource&, WallTime now);

 private:
  void parse(const Certificates&, bool is_managed);

  std::shared_ptr<const Certificates> parsed_;
  std::optional<CertificateExpiry> expiry_;
  WallTime due_at_{};
};

}  // namespace cluster::net
