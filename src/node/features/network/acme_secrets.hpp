// Stores the ACME accounts and certificates of ingresses as secrets of the cluster.
#pragma once

#include <memory>

#include "agentlib/network/proxy/ingress/acme.hpp"
#include "cluster/client.hpp"

namespace cluster::node {

// Fails if the client's connection is not private. Its deadline and cancellation do not apply.
Result<std::unique_ptr<proxy::AcmeStore>> open_acme_secrets(const Client&);

}  // namespace cluster::node
