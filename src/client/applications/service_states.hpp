// Tells from a service's row whether it has exited or was stopped. It does no IO.
#pragma once

#include "api/rules/scaling_core.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/client/applications.hpp"

namespace cluster::calls {

VersionCount intended_count(const wire::ServiceRow&);
ServiceSettings intended_settings(const wire::ServiceRow&);
bool have_all_instances_exited(const wire::ServiceRow&);
bool meets_condition(const wire::ServiceRow&, DependencyCondition);

// Scales the service to 0. Its scaling history records the cause with the same change.
wire::ChangeServiceRequest service_stop_request(const ServiceRecord&, ScalingCause);
using services::stop_of_service;

}  // namespace cluster::calls
