// The results of `Client::plan` and `Client::why`.
#pragma once

#include <string>
#include <vector>

#include "cluster/fields.hpp"

namespace cluster {

struct Explanation {
  std::string summary{};               // "2 of 3 instances of web run"
  std::vector<std::string> reasons{};  // "4 agents have too little memory free: 200 MB are missing"
  std::vector<std::string> changes{};  // "reactivate agent a-17"; each would be enough.
  // Says how clients reach the service.
  std::vector<std::string> reach{};
  CLUSTER_FIELDS(summary, reasons, changes, reach)
  friend bool operator==(const Explanation&, const Explanation&) = default;
};

struct PlannedStep {
  std::string action{};  // "start", "stop", "move" or "wait".
  std::string job{};
  std::string task{};
  std::string from{};  // Agents.
  std::string to{};
  std::string why{};
  CLUSTER_FIELDS(action, job, task, from, to, why)
  friend bool operator==(const PlannedStep&, const PlannedStep&) = default;
};

struct ChangePlan {
  std::string summary{};
  std::vector<PlannedStep> steps{};
  CLUSTER_FIELDS(summary, steps)
  friend bool operator==(const ChangePlan&, const ChangePlan&) = default;
};

struct PlanOptions {
  std::vector<std::string>
      drain{};  // Also drains these agents, or all with an attribute: "rack=3".
  CLUSTER_FIELDS(drain)
};

struct WhyOptions {
  std::string from{};  // Explains instead whether this service, job or task reaches the service.
  CLUSTER_FIELDS(from)
};

}  // namespace cluster
