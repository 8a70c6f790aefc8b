// The versions, deployments and scaling decisions of a service, as the masters record them.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "cluster/fields.hpp"
#include "cluster/service_settings.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class DeploymentState : std::uint8_t {
  running = 0,
  pausing = 1,  // Between two batches.
  waiting = 2,  // `waits_for` says for what.
  paused = 3,   // By an operator.
  rolling_back = 4,
  succeeded = 5,
  rolled_back = 6,
  failed = 7,     // It stays as it is, because there is no earlier version or no wish to go back.
  cancelled = 8,  // Another deployment has replaced it.
};

enum class DeploymentWait : std::uint8_t {
  nothing = 0,
  service = 1,   // One that this service depends on.
  approval = 2,  // By the approval URL.
  promotion = 3  // By an operator: `cluster promote`.
};

struct ServiceVersion {
  std::uint32_t number = 0;
  std::string job{};  // The id of its job: "web.3".
  ServiceSettings settings{};
  WallTime deployed_at{};
  std::string by{};
  // How its latest deployment has ended; `running`: it has not.
  DeploymentState outcome = DeploymentState::running;
  std::map<std::string, std::string> images{};  // The pinned digests, by image name.
  std::string image_problem{};  // Why the latest deployment could not look up a tag.
  CLUSTER_FIELDS(number, job, settings, deployed_at, by, outcome, images, image_problem)
  friend bool operator==(const ServiceVersion&, const ServiceVersion&) = default;
};

struct ServiceDeployment {
  std::uint32_t from = 0;  // The version that it replaces; 0: none.
  std::uint32_t to = 0;
  DeploymentState state = DeploymentState::running;
  DeploymentWait waits_for = DeploymentWait::nothing;
  std::uint32_t batch = 0;  // Index of the current batch.
  // While it is paused, or if it has failed: the number of instances of the new version.
  std::uint32_t new_instances = 0;
  std::uint32_t instances_before = 0;  // Restored if the deployment is rolled back.
  std::uint32_t failures_before = 0;   // Failures of the new version before this deployment.
  WallTime started_at{};
  WallTime state_since{};
  WallTime ended_at{};
  std::string message{};  // Why it failed, or what it waits for.
  CLUSTER_FIELDS(from, to, state, waits_for, batch, new_instances, instances_before,
                 failures_before, started_at, state_since, ended_at, message)
  friend bool operator==(const ServiceDeployment&, const ServiceDeployment&) = default;
};

enum class ScalingCause : std::uint8_t {
  other = 0,              // A request, a deployment or a scaling rule.
  rollback = 1,           // A deployment was undone.
  project_stop = 2,       // The service returns when its project starts.
  shutdown = 3,           // It returns after the restart of all agents.
  dependency_update = 4,  // It returns when its dependencies are updated.
};

// A change of the number of instances, and its reason.
struct ScalingDecision {
  WallTime at{};
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::string why{};
  ScalingCause cause = ScalingCause::other;
  CLUSTER_FIELDS(at, from, to, why, cause)
  friend bool operator==(const ScalingDecision&, const ScalingDecision&) = default;
};

// The instances of one version.
struct VersionCount {
  std::uint32_t version = 0;
  std::uint32_t wanted = 0;
  std::uint32_t running = 0;
  std::uint32_t ready = 0;
  std::uint32_t completed = 0;  // These have exited with code 0, and are not restarted.
  std::uint32_t failed = 0;     // These have failed, and are not restarted.
  CLUSTER_FIELDS(version, wanted, running, ready, completed, failed)
  friend bool operator==(const VersionCount&, const VersionCount&) = default;
};

std::string_view to_string(DeploymentState);
bool has_ended(DeploymentState);

template <>
struct Words<DeploymentState> {
  static constexpr std::array<std::string_view, 9> all{"running",     "pausing",      "waiting",
                                                       "paused",      "rolling_back", "succeeded",
                                                       "rolled_back", "failed",       "cancelled"};
};
template <>
struct Words<ScalingCause> {
  static constexpr std::array<std::string_view, 5> all{"other", "rollback", "project_stop",
                                                       "shutdown", "dependency_update"};
};
template <>
struct Words<DeploymentWait> {
  static constexpr std::array<std::string_view, 4> all{"nothing", "service", "approval",
                                                       "promotion"};
};

}  // namespace cluster
