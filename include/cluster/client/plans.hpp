// The results of `JobApi::plan`, `ServiceApi::diff_versions` and `JobApi::why`.
#pragma once

#include <cstdint>
#include <map>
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
  // The first that applies now: "crash_loop", "out_of_memory", "failing_checks", "agent_absent",
  // "waiting", "failed" or "deployment_failed". Empty: none does. Later versions may add causes.
  std::string cause{};
  CLUSTER_FIELDS(summary, reasons, changes, reach, cause)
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

// A field of a job file that differs. Values look like JSON, but long ones are cut around their
// first difference. An empty value means that the field is not set.
struct SpecChange {
  std::string field{};  // "env.MODE"
  std::string before{};
  std::string after{};
  // The values read "(hidden)", because they may be credentials or the caller may not see them.
  bool is_hidden = false;
  CLUSTER_FIELDS(field, before, after, is_hidden)
  friend bool operator==(const SpecChange&, const SpecChange&) = default;
};

struct VersionDiffOptions {
  std::uint32_t from = 0;  // Default: the version that `to` has replaced.
  std::uint32_t to = 0;    // Default: the version that was deployed last.
  // Also shows values that look like credentials, if the caller has the permission `exec`.
  bool show_values = false;
  CLUSTER_FIELDS(from, to, show_values)
};

struct VersionDiff {
  std::uint32_t from = 0;  // 0: there is no earlier version, so all fields are new.
  std::uint32_t to = 0;
  std::vector<SpecChange> changes{};
  CLUSTER_FIELDS(from, to, changes)
  friend bool operator==(const VersionDiff&, const VersionDiff&) = default;
};

struct ChangePlan {
  std::string summary{};
  std::vector<PlannedStep> steps{};
  // How the spec differs from the service or schedule that it would replace.
  std::vector<SpecChange> changes{};
  // Says which image of a service no agent can get, and why. It is empty if a retry may help.
  std::string missing_image{};
  // The digests that were found for a service's images, by name.
  std::map<std::string, std::string> image_digests{};
  std::string lookup_problem{};  // Says why the look-up of an image has failed.
  std::string refusal{};         // Says why the change needs `force`, which the steps assume.
  CLUSTER_FIELDS(summary, steps, changes, missing_image, image_digests, lookup_problem, refusal)
  friend bool operator==(const ChangePlan&, const ChangePlan&) = default;
};

struct PlanOptions {
  std::vector<std::string>
      drain{};               // Also drains these agents, or all with an attribute: "rack=3".
  bool show_values = false;  // As in `VersionDiffOptions`.
  CLUSTER_FIELDS(drain, show_values)
};

struct WhyOptions {
  std::string from{};  // Explains instead whether this service, job or task reaches the service.
  CLUSTER_FIELDS(from)
};

}  // namespace cluster
