// Orders one certificate with the program lego. It blocks.
#pragma once

#include <stop_token>
#include <string>

#include "cluster/ingress.hpp"
#include "cluster/result.hpp"

namespace cluster::proxy {

Result<void> check_acme_options(const AcmeOptions&);

struct LegoOrder {
  std::string directory;  // Is replaced, and removed afterwards.
  std::string account_key;
  std::string host;
};
// Returns the certificate, its chain and its key. Ingresses must already answer the challenges of
// this account.
Result<std::string> order_certificate(const AcmeOptions&, const LegoOrder&, const std::stop_token&);

}  // namespace cluster::proxy
