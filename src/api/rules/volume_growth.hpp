// Makes the deployment that gives a volume of a service a larger size. Pure.
#pragma once

#include "api/model/records.hpp"
#include "api/wire/service_messages.hpp"

namespace cluster::services {

// `current` is the job of the service's current version, or null. Only the size differs from it.
// Fails while the service is being deployed, because the result would undo that deployment.
Result<wire::DeployRequest> deployment_to_grow(const ServiceRecord&, const JobRecord* current,
                                               const wire::ChangeServiceRequest&);

}  // namespace cluster::services
