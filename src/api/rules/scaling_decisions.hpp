// Records changes of a service's number of instances. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "api/model/service.hpp"

namespace cluster::services {

// Sets the number of instances, and records the decision.
void scale(ServiceRecord&, std::uint32_t instances, std::string why, WallTime at,
           ScalingCause = ScalingCause::other);

// Adds a decision to the service's list, which keeps only the latest ones.
void add_decision(ServiceRecord&, ScalingDecision);

}  // namespace cluster::services
