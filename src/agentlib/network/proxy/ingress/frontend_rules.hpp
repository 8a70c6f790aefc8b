// The part of HAProxy's configuration that cleans up an HTTP request and chooses its route. Pure.
#pragma once

#include <string>
#include <vector>

#include "agentlib/network/proxy/ingress/ingress_plan.hpp"

namespace cluster::proxy {

// Returns the rules of the frontend, followed by the backends for errors. They set these variables:
// txn.client, txn.host, txn.proxied, txn.secure, txn.certified and txn.requested.
std::string frontend_rules(const std::vector<IngressService>&, const IngressOptions&);

}  // namespace cluster::proxy
