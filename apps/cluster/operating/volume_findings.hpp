// The findings of `cluster doctor` about persistent volumes.
#pragma once

#include <vector>

#include "diagnosis.hpp"

namespace cluster::app {

void look_at_volumes(const Evidence&, std::vector<Finding>&);

}  // namespace cluster::app
