// The calls of `Client::service_api()`. Programs include cluster/client.hpp.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/groups.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/client/scaling.hpp"
#include "cluster/client/services.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Services and their deployments.
class Client::ServiceApi {
 public:
  explicit ServiceApi(Client client) : client_(std::move(client)) {}

  // Sends the spec's uploads, and creates the service `spec.name` or deploys a new version. The
  // same spec again changes nothing. `force` stops instances even for a version that cannot fit.
  Op<Deployment> deploy(JobSpec spec, ChangeOptions options = {}) const;
  // Completes when the goal is reached, or the deployment waits for `promote` or is paused. Fails
  // with `failed` and the reasons otherwise. It keeps waiting while no master leads.
  Op<DeploymentProgress> wait(Deployment deployment) const;
  // Yields each step of that wait. The last one has an outcome other than `open`.
  Stream<DeploymentProgress> watch(Deployment deployment) const;
  // Lists the services by name.
  Op<std::vector<ServiceInfo>> list() const;
  // Yields a service with its versions, or fails with `not_found`.
  Op<ServiceInfo> get(std::string name) const;
  // Yields the spec of the version that serves or is being deployed, with the present number of
  // instances, so that it can be changed and deployed.
  Op<JobSpec> spec(std::string name) const;
  // Lists the fields that differ between two versions of a service.
  Op<VersionDiff> diff_versions(std::string name, VersionDiffOptions versions = {}) const;
  // Sets the number of instances. `force` lets an ordered service lose its majority at once.
  Op<Deployment> scale(std::string name, std::uint32_t instances, ChangeOptions options = {}) const;
  // Returns to an earlier version. `force` is as for `deploy`.
  Op<Deployment> rollback(std::string name, RollbackOptions to = {},
                          ChangeOptions options = {}) const;
  // Replaces all instances by new ones with the same spec. `force` is as for `deploy`.
  Op<Deployment> restart(std::string name, ChangeOptions options = {}) const;
  // Continues a deployment that waits for a manual promotion.
  Op<Deployment> promote(std::string name, ChangeOptions options = {}) const;
  // Holds the deployment of a service at its present instances.
  Op<Deployment> pause_deployment(std::string name, ChangeOptions options = {}) const;
  // Continues a paused deployment.
  Op<Deployment> resume_deployment(std::string name, ChangeOptions options = {}) const;
  // Returns to the version before the current deployment.
  Op<Deployment> cancel_deployment(std::string name, ChangeOptions options = {}) const;
  // Stops all instances, and then removes the service. Its volumes stay.
  Op<Deployment> remove(std::string name, ChangeOptions options = {}) const;
  // Lists the addresses of running instances.
  Op<std::vector<InstanceInfo>> list_instances(InstancesOptions options = {}) const;
  // Yields that list now and after each change, without end.
  Stream<std::vector<InstanceInfo>> watch_instances(InstancesOptions options = {}) const;
  // Yields the scaling rules of a service with their latest values and decisions.
  Op<ScalingInfo> scaling(std::string name) const;

 private:
  Client client_;
};

inline Client::ServiceApi Client::service_api() const { return ServiceApi(*this); }

}  // namespace cluster
