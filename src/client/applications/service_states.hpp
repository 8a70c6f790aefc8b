// Tells from a service's row whether it has exited or was stopped. It does no IO.
#pragma once

#include <cstdint>
#include <optional>

#include "api/wire/service_messages.hpp"
#include "cluster/client/applications.hpp"

namespace cluster::calls {

VersionCount intended_count(const wire::ServiceRow&);
ServiceSettings intended_settings(const wire::ServiceRow&);
bool have_all_instances_exited(const wire::ServiceRow&);
bool meets_condition(const wire::ServiceRow&, DependencyCondition);

struct StoppedService {
  ScalingCause cause = ScalingCause::project_stop;
  std::uint32_t instances = 0;  // It had so many before.
};

// Scales the service to 0. Its scaling history records the cause with the same change.
wire::ChangeServiceRequest service_stop_request(const ServiceRecord&, ScalingCause);
// Returns none unless such a request is the reason why the service has no instances.
std::optional<StoppedService> stop_of_service(const ServiceRecord&);

}  // namespace cluster::calls
