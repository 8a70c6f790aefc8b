// The records of the calls of `Client` about autoscaling: of services, and of the cluster itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/service_history.hpp"
#include "cluster/fields.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct ScalingRuleInfo {
  std::string name{};
  ScalingMetric metric = ScalingMetric::cpu;
  double target = 0;
  // The latest value of the metric. None: there is none yet, or the caller may not read metrics.
  std::optional<double> value{};
  std::optional<std::uint32_t> instances{};  // The number that this rule asks for.
  CLUSTER_FIELDS(name, metric, target, value, instances)
};

struct ScalingInfo {
  std::string service{};
  std::uint32_t instances = 0;
  std::uint32_t instances_min = 0;
  std::uint32_t instances_max = 0;
  std::vector<ScalingRuleInfo> rules{};
  std::vector<ScalingDecision> decisions{};  // The latest ones, oldest first.
  CLUSTER_FIELDS(service, instances, instances_min, instances_max, rules, decisions)
};

struct ScalingOverload {
  std::string rule{};
  Duration time{};  // For how long the metric was above the rule's target.
  CLUSTER_FIELDS(rule, time)
};

struct ScalingReplay {
  std::vector<ScalingDecision> decisions{};
  std::uint32_t instances_min = 0;
  std::uint32_t instances_max = 0;
  double instances_average = 0;
  std::vector<ScalingOverload> overloads{};
  CLUSTER_FIELDS(decisions, instances_min, instances_max, instances_average, overloads)
};

// Says what the scaling rules of a service would have done with recorded metrics, which are CSV or
// JSON lines (docs/applications/services.md). Needs no cluster.
Result<ScalingReplay> replay_scaling(const JobSpec&, std::string_view history);

// Equal tasks of jobs that no agent has room for at present.
struct WaitingTasks {
  std::uint32_t count = 0;
  Resources resources{};  // Each task needs these.
  std::string why{};
  CLUSTER_FIELDS(count, resources, why)
  friend bool operator==(const WaitingTasks&, const WaitingTasks&) = default;
};

struct AgentUse {
  std::string id{};
  std::string hostname{};
  std::string service{};  // "active", "deactivated", "draining" or "drained".
  std::uint32_t tasks = 0;
  Duration idle{};  // Without tasks for at least this time; 0: it has some.
  Resources total{};
  CLUSTER_FIELDS(id, hostname, service, tasks, idle, total)
  friend bool operator==(const AgentUse&, const AgentUse&) = default;
};

struct Demand {
  std::vector<WaitingTasks> waiting{};
  std::vector<AgentUse> agents{};  // Only connected ones.
  CLUSTER_FIELDS(waiting, agents)
  friend bool operator==(const Demand&, const Demand&) = default;
};

}  // namespace cluster
