// Turns the VOLUME paths of a service's image into persistent volumes of its next version. Pure.
#pragma once

#include "api/model/service_volumes.hpp"
#include "api/wire/service_messages.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

// Returns the request's job with these mounts. `latest` are the tasks of the service's latest
// version, or null; their volumes stay if the image's are unknown.
Result<JobSpec> with_image_mounts(const wire::DeployRequest&, const ServiceVolumes& recorded,
                                  const TaskSettings* latest);

// For a job with a co-location group: fails if instances that return to their own volumes would get
// another copy of a shared one.
Result<void> check_common_agent(const ClusterState&, const JobSpec&, const ServiceVolumes& recorded,
                                const TaskSettings* latest);

}  // namespace cluster::services
