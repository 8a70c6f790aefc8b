// The words for the enums of services (service.hpp) in JSON and in job files.
#pragma once

#include "cluster/fields.hpp"
#include "model/service.hpp"

namespace cluster {

template <>
struct Words<DeploymentKind> {
  static constexpr std::array<std::string_view, 2> all{"rolling", "blue_green"};
};
template <>
struct Words<ScalingMetric> {
  static constexpr std::array<std::string_view, 5> all{"cpu", "memory", "service", "prometheus",
                                                       "schedule"};
};
template <>
struct Words<DeploymentState> {
  static constexpr std::array<std::string_view, 9> all{"running",     "pausing",      "waiting",
                                                       "paused",      "rolling_back", "succeeded",
                                                       "rolled_back", "failed",       "cancelled"};
};
template <>
struct Words<DeploymentWait> {
  static constexpr std::array<std::string_view, 4> all{"nothing", "service", "approval",
                                                       "promotion"};
};

}  // namespace cluster
