#include "master/service_rules/record.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "master/service_rules/rollout.hpp"

namespace cluster::services {
namespace {

ServiceVersion* version_of(ServiceRecord& service, std::uint32_t number) {
  const auto found = std::ranges::find(service.versions, number, &ServiceVersion::number);
  return found == service.versions.end() ? nullptr : &*found;
}

const DeploymentSettings& settings_of(const ServiceRecord& service, std::uint32_t version) {
  static const DeploymentSettings plain;
  const ServiceVersion* known = find_version(service, version);
  return known == nullptr ? plain : known->settings.deployment;
}

void end_deployment(ServiceRecord& service, DeploymentState how, WallTime at) {
  ServiceDeployment& deployment = *service.deployment;
  deployment.ended_at = at;
  if (ServiceVersion* version = version_of(service, deployment.to)) version->outcome = how;
  if (how == DeploymentState::succeeded) service.current = deployment.to;
  if (how == DeploymentState::rolled_back) service.current = deployment.from;
}

// Says how a deployment ends that another one replaces. If clients have used instances of a
// `blue_green` version, these must not count as given up unseen: see `serves_clients`.
DeploymentState end_if_replaced(const ServiceRecord& service) {
  const ServiceDeployment& deployment = *service.deployment;
  if (deployment.to == service.current) return DeploymentState::succeeded;
  const bool is_blue_green = settings_of(service, deployment.to).kind == DeploymentKind::blue_green;
  const bool was_used = is_blue_green && deployment.from != 0 && hidden_version(service) == 0;
  if (!was_used) return DeploymentState::cancelled;
  return deployment.state == DeploymentState::rolling_back ? DeploymentState::rolled_back
                                                           : DeploymentState::succeeded;
}

// Divides the instances between the new version and the one before.
std::vector<Goal> divided(const Goal& fresh, std::uint32_t old, std::uint32_t instances) {
  if (old == 0 || old == fresh.version) return {{fresh.version, instances}};
  return {fresh, {old, instances - fresh.count}};
}

}  // namespace

std::uint32_t failures_of(const JobRecord& job) {
  std::uint32_t failures = 0;
  for (const JobTask& task : job.tasks.front()) failures += task.failures;
  return failures;
}

void begin_deployment(const ClusterState& state, ServiceRecord& service, std::uint32_t to,
                      std::optional<std::uint32_t> instances, WallTime at) {
  std::uint32_t before = service.instances;
  if (is_deploying(service)) {
    before = service.deployment->instances_before;
    end_deployment(service, end_if_replaced(service), at);
    service.deployment.reset();
  }
  ServiceVersion* version = version_of(service, to);
  CLUSTER_CHECK(version != nullptr, "a version that is deployed is in the record", service.name);
  const std::string name = "version " + std::to_string(to);
  scale(service, instances.value_or(before), name + " is deployed", at);
  // A version that has served before needs no batches: whoever goes back to it is in a hurry.
  const bool is_proven = version->outcome == DeploymentState::succeeded;
  const JobRecord* job = state.find(JobId(version->job));
  service.deployment =
      ServiceDeployment{.from = service.current == to ? 0 : service.current,
                        .to = to,
                        .batch = is_proven ? last_batch(version->settings.deployment) : 0,
                        .instances_before = before,
                        .failures_before = job == nullptr ? 0 : failures_of(*job),
                        .started_at = at,
                        .state_since = at};
  version->outcome = DeploymentState::running;
}

void enter(ServiceRecord& service, DeploymentState next, WallTime at, std::string message,
           DeploymentWait waits_for) {
  CLUSTER_CHECK(is_deploying(service), "a deployment that has ended stays as it is", service.name);
  ServiceDeployment& deployment = *service.deployment;
  deployment.state = next;
  deployment.state_since = at;
  deployment.message = std::move(message);
  deployment.waits_for = waits_for;
  if (has_ended(next)) end_deployment(service, next, at);
}

void begin_next_batch(ServiceRecord& service, WallTime at) {
  // Clients use the new version from now on.
  if (hidden_version(service) != 0) service.current = service.deployment->to;
  ++service.deployment->batch;
  enter(service, DeploymentState::running, at);
}

void go_back(ServiceRecord& service, WallTime at, std::string message) {
  ServiceDeployment& deployment = *service.deployment;
  CLUSTER_CHECK(deployment.from != 0, "there is a version to go back to", service.name);
  scale(service, deployment.instances_before,
        "version " + std::to_string(deployment.to) + " is rolled back", at, ScalingCause::rollback);
  service.current = deployment.from;
  enter(service, DeploymentState::rolling_back, at, std::move(message));
}

bool is_last_batch(const ServiceRecord& service) {
  const ServiceDeployment& deployment = *service.deployment;
  return deployment.from == 0 || service.instances == 0 ||
         deployment.batch >= last_batch(settings_of(service, deployment.to));
}

bool serves_clients(const ServiceRecord& service, std::uint32_t version) {
  if (version == hidden_version(service)) return false;
  const ServiceVersion* known = find_version(service, version);
  const bool was_given_up = known != nullptr && known->outcome == DeploymentState::cancelled &&
                            known->settings.deployment.kind == DeploymentKind::blue_green;
  // The first version of a service serves as soon as it can.
  return !was_given_up || service.current == 0;
}

std::vector<Goal> goals_of(const ServiceRecord& service) {
  const std::uint32_t wanted = service.instances;
  if (!service.deployment) return {{service.current, wanted}};
  const ServiceDeployment& deployment = *service.deployment;
  const bool is_hidden = hidden_version(service) != 0;
  switch (deployment.state) {
    case DeploymentState::succeeded:
    case DeploymentState::rolled_back:
    case DeploymentState::cancelled: return {{service.current, wanted}};
    case DeploymentState::rolling_back: return {{deployment.from, wanted}};
    case DeploymentState::failed:
    case DeploymentState::paused: {
      const Goal fresh{deployment.to, std::min(deployment.new_instances, wanted)};
      const bool is_paused = deployment.state == DeploymentState::paused;
      if (is_paused && deployment.from == 0) return {fresh};
      // The first version goes on trying, unless it was never started.
      if (deployment.from == 0) return {{deployment.to, fresh.count == 0 ? 0 : wanted}};
      if (is_hidden) return {fresh, {deployment.from, wanted}};
      return divided(fresh, deployment.from, wanted);
    }
    case DeploymentState::running:
    case DeploymentState::pausing:
    case DeploymentState::waiting: break;
  }
  if (is_hidden) return {{deployment.to, wanted}, {deployment.from, wanted}};
  if (is_last_batch(service)) return {{deployment.to, wanted}};
  const DeploymentSettings& settings = settings_of(service, deployment.to);
  return divided({deployment.to, limit_of_batch(settings, deployment.batch, wanted)},
                 deployment.from, wanted);
}

}  // namespace cluster::services
