// The requests with which a rollout reads and changes the services of an application.
#pragma once

#include <map>
#include <string>

#include "api/model/service.hpp"
#include "client/applications/application_run.hpp"

namespace cluster::calls {

using DeployedVersions = std::map<std::string, ServiceVersion>;  // By the names of jobs.

// Returns the present versions of the services with `keeps_image` or `runs_again`.
Result<DeployedVersions> read_deployed_versions(const ApplicationRun&);
// Deploys `spec`, which is the completed spec of the job, and applies `keeps_image`.
Result<Deployment> deploy_application_service(const ApplicationRun&, const ApplicationJob&,
                                              JobSpec spec, const DeployedVersions&);
// Ends the open deployment as the masters do after `failures_max`.
Result<void> abandon_deployment(const Client&, const ServiceRecord&, const DeploymentSettings&);

}  // namespace cluster::calls
