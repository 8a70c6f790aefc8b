// The requests with which a rollout reads and changes the services of an application.
#pragma once

#include <map>
#include <string>

#include "api/wire/service_messages.hpp"
#include "client/applications/application_run.hpp"

namespace cluster::calls {

using DeployedServices = std::map<std::string, wire::ServiceRow>;  // By the names of jobs.
using JobIdsByName = std::map<std::string, std::string>;

// Returns the project's services; none unless a job has `runs_again` or `stops_early`.
Result<DeployedServices> read_deployed_services(const ApplicationRun&);
// Makes the job's spec differ when a secret, or a dependency with `restarts`, has changed.
JobSpec with_inputs_digest(const ApplicationRun&, const ApplicationJob&,
                           const JobIdsByName& dependencies);
// Deploys `spec`, which is the completed spec of the job, with the application's digests.
Result<Deployment> deploy_application_service(const ApplicationRun&, const ApplicationJob&,
                                              JobSpec spec);
// Plans that deployment. Fails if the masters would refuse it.
Result<ChangePlan> plan_application_service(const ApplicationRun&, const ApplicationJob&,
                                            JobSpec spec);
// Runs an exited service again. If a simultaneous call has just done so, it returns that run.
Result<Deployment> restart_or_join(const ApplicationRun&, const ServiceRecord&);
// Fails for a service without instances, unless a simultaneous rollout is about to start it again.
Result<void> check_service_returns(const wire::ServiceRow&, Duration waited);
// Ends the open deployment as the masters do after `failures_max`.
Result<void> abandon_deployment(const Client&, const ServiceRecord&, const DeploymentSettings&);

// outdated_services.cpp

// Stops the services with `stops_early` that will be replaced after one of their dependencies.
Result<void> stop_outdated_services(ApplicationRun&, const DeployedServices&);
// Starts those that a failed rollout has left stopped. It reports its own failure as a warning.
void restore_outdated_services(ApplicationRun&, const DeployedServices&);

}  // namespace cluster::calls
