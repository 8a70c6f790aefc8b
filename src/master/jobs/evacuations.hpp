// Says which tasks depend on the volume sets of evacuated agents (api/model/volume_set.hpp). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/model/volume_set.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// The persistent volumes and the co-location group of one task, named as in a `VolumeSet`.
struct TaskTies {
  std::vector<std::string> volumes{};
  std::vector<std::string> external{};
  std::string group{};

  bool touches(const VolumeSet&) const;
};
bool has_ties(const TaskSettings&);
TaskTies ties_of(const JobSpec&, std::size_t stage, std::uint32_t instance);

class Evacuations {
 public:
  // `state` must outlive this object. Results are valid until it changes.
  explicit Evacuations(const ClusterState& state) : state_(state) {}

  // These two leave out what only newer versions understand.
  std::vector<std::pair<AgentId, const EvacuationRecord&>> all() const;
  const EvacuationRecord* find(const AgentId&) const;
  // Returns the agents that are evacuated, but whose volumes the leader has not listed yet.
  std::set<AgentId> unlisted() const;
  bool is_unlisted(const AgentId&) const;

  // True if such a task or volume must not leave the agent by itself, because it moves with a set.
  bool keeps(const AgentId&, const TaskTies&) const;
  bool keeps(const AgentId& agent, const std::string& volume) const {
    return keeps(agent, TaskTies{.volumes = {volume}});
  }
  const VolumeSet* find_keeping(const AgentId&, const TaskTies&) const;  // Or null.
  // Returns the set that keeps a task with this home from starting, or null.
  const VolumeSet* find_holding(const TaskTies&, const std::optional<AgentId>& home) const;

 private:
  const ClusterState& state_;
};

Resources resources_of(const VolumeSet&);
// Returns a batch whose only task fits on the agents that have room for the set and suit its rules.
JobSpec stand_in_for(const VolumeSet&);

struct SetDemand {
  JobSpec job;
  std::vector<std::string> needs;  // The agent must have these features.
};
// Returns a stand-in for each set that has no target, so that pools can add machines for it.
std::vector<SetDemand> demand_of_sets(const ClusterState&);

}  // namespace cluster::jobs
