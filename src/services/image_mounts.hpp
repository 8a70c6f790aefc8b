// Turns the VOLUME paths of a service's image into persistent volumes of its next version. Pure.
#pragma once

#include "registry/state/cluster_state.hpp"
#include "wire/service_messages.hpp"

namespace cluster::services {

// Returns the request's job with these mounts. `latest` are the tasks of the service's latest
// version, or null; their volumes stay if the image's are unknown.
Result<JobSpec> with_image_mounts(const ClusterState&, const wire::DeployRequest&,
                                  const TaskSettings* latest);

}  // namespace cluster::services
