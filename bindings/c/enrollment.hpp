// Converts the options with which a node creates or joins a cluster that has its own CA.
#pragma once

#include "cluster/c.h"
#include "cluster/enrollment.hpp"

namespace cluster::c {

Result<Enrollment> taken_enrollment(const cluster_enrollment*);

}  // namespace cluster::c
