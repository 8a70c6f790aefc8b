// Checks that a quota names resources that exist. Pure.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cluster/resources.hpp"

namespace cluster::operators {

// Returns an error message or "". A name that the quota has at `present` passes, so that it can be
// repeated and removed. `offered` returns the agents' amounts, and is called only for unusual
// names.
std::string problem_of_quota_names(const std::map<std::string, Scalar>& amounts,
                                   const std::map<std::string, Scalar>& present,
                                   const std::function<std::map<std::string, Scalar>()>& offered);

}  // namespace cluster::operators
