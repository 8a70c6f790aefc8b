// NetworkPolicies, which are accepted only if they keep nobody out.
#pragma once

#include "adapters/import/kubernetes/kubernetes_objects.hpp"

namespace cluster::importing::kubernetes {

// Call it when the ports of all workloads are known.
void check_network_policies(Objects&);

}  // namespace cluster::importing::kubernetes
