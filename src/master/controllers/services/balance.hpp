// Finds instances of a service that should move to other machines. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/task/task_needs.hpp"
#include "master/jobs/bookings/bookings.hpp"
#include "master/service_rules/instances.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

// Returns the resources that no task uses and that the stage may use.
Resources unused_on(const ClusterState&, const AgentRecord&, const StageSpec&);

// How badly the instances are placed, all together; the lowest is the best.
struct Unevenness {
  std::uint64_t forbidden = 0;  // Instances that the placement rules would put elsewhere now.
  std::uint64_t crowded = 0;    // See `jobs::PlacementRules::Verdict`.
  std::uint64_t missing = 0;    // The weights of the preferences that are not fulfilled.
  std::uint64_t pairs = 0;      // Pairs of instances on the same agent.
  friend auto operator<=>(const Unevenness&, const Unevenness&) = default;
};

struct MovePlan {
  std::map<std::uint32_t, AgentId> moves;  // The instances, and the agents that they leave.
  Unevenness unevenness;                   // Before the moves. Falls with each successful one.
};

// Returns at most `count` moves. Each makes room on an agent for whose instance the place where the
// job scheduler would start another one is better: a placement rule asks for it, or there are at
// least two instances less.
MovePlan find_moves(const ClusterState&, const Instances&, const jobs::Ledger&, WallTime at,
                    std::uint32_t count);

using FeaturesByAgent = std::map<AgentId, Shared<std::vector<AgentFeature>>>;

// Describes the search for another agent for an instance that takes its volumes along.
struct HomeSearch {
  std::uint32_t index = 0;
  AgentId from{};
  AgentId wanted{};                           // Empty: any agent.
  std::set<AgentId> avoided{};                // They are chosen only if no other suits.
  FeaturesByAgent features{};                 // Other agents are assumed to support everything.
  std::map<AgentId, Resources> promised{};    // Other instances are moving there.
  std::map<AgentId, std::string> excluded{};  // These cannot attach its volumes, and why.
};
// Returns the best agent. The error says why there is none.
Result<AgentId> find_new_home(const ClusterState&, const Instances&, const jobs::Ledger&,
                              WallTime at, const HomeSearch&);

}  // namespace cluster::services
