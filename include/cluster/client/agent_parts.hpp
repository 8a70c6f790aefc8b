// The parts of an agent's description (agents.hpp) that masters and agents also store or send.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

// A period in which an agent is out of service: it is drained at the beginning and returns to
// service at the end.
struct MaintenanceWindow {
  WallTime begins{};
  WallTime ends{};
  CLUSTER_FIELDS(begins, ends)
  friend bool operator==(const MaintenanceWindow&, const MaintenanceWindow&) = default;
};

// Has `cpus` and `mem`, as connected agents last reported them.
struct ResourceUtilization {
  Resources measured{};  // All tasks together really use this.
  Resources
      reclaimable{};      // Tasks reserve this but leave it idle, so best-effort tasks may use it.
  Resources reclaimed{};  // Best-effort tasks hold this without reserving it.
  CLUSTER_FIELDS(measured, reclaimable, reclaimed)
  friend bool operator==(const ResourceUtilization&, const ResourceUtilization&) = default;
};

// Changes some labels of an agent, and leaves the others as they are.
struct AgentLabelChange {
  std::map<std::string, std::string> labels{};  // These are added or replaced.
  std::vector<std::string> remove{};            // The labels with these names are removed.
  CLUSTER_FIELDS(labels, remove)
  friend bool operator==(const AgentLabelChange&, const AgentLabelChange&) = default;
};

// Says why an agent cannot run tasks at present, or should get fewer of them.
struct AgentProblem {
  // "disk" (it is full), "disk_stalled", "disk_failed", "supervisor", "memory", "scope",
  // "shutdown", "network" or "launches". Readers must accept others.
  std::string kind{};
  std::string message{};  // A text for users: "2 MB are free in /var/lib/cluster".
  // True if launches would fail; the master then offers none of the agent's resources. Otherwise
  // the agent still runs tasks, but jobs prefer other agents.
  bool blocks_launches = false;
  // The agent at the other end of a broken network path. Either may be at fault, so such a problem
  // does not affect placement.
  std::string peer{};
  CLUSTER_FIELDS(kind, message, blocks_launches, peer)
  friend bool operator==(const AgentProblem&, const AgentProblem&) = default;
};

// Says whether an agent supports something that tasks may need.
struct AgentFeature {
  std::string name{};     // "image", "isolate.pid", "network.bridge"
  std::string missing{};  // Why the agent lacks it: "skopeo is not installed". Empty: it has it.
  CLUSTER_FIELDS(name, missing)
  friend bool operator==(const AgentFeature&, const AgentFeature&) = default;
};

// A role for which resources of an agent are reserved.
struct Holder {
  std::string role{};
  bool is_static = false;  // True: the agent's own configuration reserves them.
  // These two distinguish reservations of one role.
  std::string principal{};  // The name of its creator; empty: unknown.
  std::map<std::string, std::string> labels{};
  CLUSTER_FIELDS(role, is_static, principal | added_later, labels)
  friend bool operator==(const Holder&, const Holder&) = default;
  friend auto operator<=>(const Holder&, const Holder&) = default;
};

// A part of one agent's resources that only one role may use.
struct Reservation {
  // Usually one. Each further role lies within the one before, and refines its reservation: what
  // is reserved for `eng` may be reserved further for `eng/prod`.
  std::vector<Holder> holders{};
  Resources resources{};
  CLUSTER_FIELDS(holders, resources)
  friend bool operator==(const Reservation&, const Reservation&) = default;
};

}  // namespace cluster
