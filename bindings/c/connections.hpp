// Gives a runtime of cluster/c.h the connections of its host.
#pragma once

#include "cluster/c.h"
#include "cluster/result.hpp"

namespace cluster::c {

// Sets the handle's `connections` if the options ask for them.
Result<void> set_connections(cluster_runtime&, const cluster_runtime_options&);
// Fails the open dials and all later ones.
void end_dials(cluster_runtime&);

}  // namespace cluster::c
