// Returns stored jobs as specs that can be used again.
#pragma once

#include "cluster/job_spec.hpp"

namespace cluster::calls {

// Removes the id, the service and the version.
JobSpec without_identity(JobSpec);

}  // namespace cluster::calls
