// The hooks in the output of `helm template`.
#pragma once

#include "adapters/import/kubernetes/kubernetes_objects.hpp"

namespace cluster::importing::kubernetes {

bool is_helm_hook(const Json& object);

// Sets the object's `hook`. Returns false, with a note, if neither an installation nor an upgrade
// creates the object.
bool read_helm_hook(Object&);

// Lets hooks run one at a time, before or after the other workloads.
void order_helm_hooks(std::vector<Workload>&);

}  // namespace cluster::importing::kubernetes
