// The records of the calls of `Client` about services and their deployments.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/service_history.hpp"
#include "cluster/fields.hpp"

namespace cluster {

struct ServiceInfo {
  std::string name{};
  // It also grows with the steps of a deployment, but those are no conflict for `ChangeOptions`.
  std::uint64_t revision = 0;
  // The version that serves, or that a deployment is replacing; 0: none was deployed completely.
  std::uint32_t version = 0;
  std::uint32_t instances = 0;  // The number of wanted instances.
  std::uint32_t running = 0;
  std::uint32_t ready = 0;
  std::vector<VersionCount> counts{};  // For each version that has instances.
  std::string role{};                  // "*" is the default role.
  std::string task_class{};            // As in job files. Empty: none is set.
  std::uint32_t priority = 0;
  std::optional<ServiceDeployment> deployment{};  // The latest one, also after its end.
  std::vector<ServiceVersion> versions{};         // The oldest first.
  std::vector<std::string> exposed{};  // The hosts, paths or ports at which the ingress serves it.
  bool is_stopping = false;            // It is being removed.
  // So many tasks of the serving and the latest version have failed, or were lost or preempted.
  std::uint64_t restarts = 0;
  std::string problem{};  // Describes its crash loop with the last error. Empty: it has none.
  CLUSTER_FIELDS(name, revision, version, instances, running, ready, counts, role, task_class,
                 priority, deployment, versions, exposed, is_stopping, restarts, problem)
};

enum class DeploymentGoal : std::uint8_t {
  instances = 0,  // All wanted instances are ready, and no others run.
  version = 1,    // The deployment of `version` has succeeded.
  rollback = 2,   // The deployment of `version` has been undone.
  removal = 3,    // The service is gone.
};

// Identifies a change of a service. `ServiceApi::wait` takes it, also in another process.
struct Deployment {
  std::string service{};
  DeploymentGoal goal = DeploymentGoal::instances;
  std::uint32_t version = 0;  // The version that is being deployed, or else the one that serves.
  std::optional<std::uint32_t> instances{};  // The number that `scale` has set.
  bool is_unchanged = false;                 // The service already had what was asked for.
  std::vector<std::string> warnings{};
  // The call was a repetition, and later changes have replaced its goal. `wait` succeeds at once.
  bool is_superseded = false;
  CLUSTER_FIELDS(service, goal, version, instances, is_unchanged, warnings, is_superseded)
  // A repetition identifies the same change, even if that is superseded.
  friend bool operator==(const Deployment& a, const Deployment& b) {
    return a.service == b.service && a.goal == b.goal && a.version == b.version &&
           a.instances == b.instances && a.is_unchanged == b.is_unchanged &&
           a.warnings == b.warnings;
  }
};

enum class DeploymentOutcome : std::uint8_t {
  open = 0,
  reached = 1,  // The goal is reached.
  paused = 2,   // It continues only after `promote` or `resume_deployment`.
  failed = 3,   // It has failed, was rolled back, or another change has replaced it.
};

struct DeploymentProgress {
  DeploymentOutcome outcome = DeploymentOutcome::open;
  std::string text{};  // "version 2: running, 1 of 3 instances of version 2 ready"
  // Why instances are not ready. Set after a failure, and after 3 seconds without progress.
  std::vector<std::string> reasons{};
  ServiceInfo service{};
  CLUSTER_FIELDS(outcome, text, reasons, service)
};

struct RollbackOptions {
  std::uint32_t version = 0;  // Default: the one before the current.
  CLUSTER_FIELDS(version)
};

struct InstancePortInfo {
  std::string name{};
  std::uint16_t port = 0;  // At the instance's address.
  std::string protocol = "tcp";
  std::uint16_t service_port = 0;  // At the address of the service; 0: it has none.
  CLUSTER_FIELDS(name, port, protocol, service_port)
  friend bool operator==(const InstancePortInfo&, const InstancePortInfo&) = default;
};

// A running instance of a service. Clients should use only those that are ready.
struct InstanceInfo {
  std::string service{};
  std::uint32_t version = 0;
  std::string job{};
  std::string task{};
  std::string agent{};
  std::string hostname{};
  std::string address{};  // That of its machine.
  std::vector<InstancePortInfo> ports{};
  bool is_ready = false;
  std::optional<std::uint32_t> index{};   // Its number, if the service is ordered.
  std::vector<std::string> allow_from{};  // Only these clients may connect. Empty: all.
  CLUSTER_FIELDS(service, version, job, task, agent, hostname, address, ports, is_ready, index,
                 allow_from)
  friend bool operator==(const InstanceInfo&, const InstanceInfo&) = default;
};

struct InstancesOptions {
  std::string service{};  // Default: all services.
  CLUSTER_FIELDS(service)
};

template <>
struct Words<DeploymentGoal> {
  static constexpr std::array<std::string_view, 4> all{"instances", "version", "rollback",
                                                       "removal"};
};
template <>
struct Words<DeploymentOutcome> {
  static constexpr std::array<std::string_view, 4> all{"open", "reached", "paused", "failed"};
};

}  // namespace cluster
