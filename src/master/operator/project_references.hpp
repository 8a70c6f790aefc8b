// A job that waits for a service of another project, or is placed by it, shows whether and where
// that service runs. Pure.
#pragma once

#include "master/operator/access.hpp"

namespace cluster::operators {

// Requires `view` for such services, unless their project allows connections from the job's. It
// does so only in a shared cluster: elsewhere all projects are the owner's.
void add_reference_needs(RequestNeeds&, const wire::AdminBody&, const ClusterState&,
                         const RequestTable&);

}  // namespace cluster::operators
