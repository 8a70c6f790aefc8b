// The document that lists what has yet to leave an evacuated agent (api/model/evacuation.hpp).
//
// A volume set consists of the volumes and co-location groups that tasks use together. It moves to
// one agent as a whole. An ordered instance that shares no volume has a `VolumeMove` instead.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "api/model/volume_identity.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

inline constexpr std::string_view evacuation_documents = "evacuation/";  // The agent's id follows.

// Each step is committed before it begins.
enum class VolumeSetStep : std::uint8_t {
  waiting,     // It has no target.
  discarding,  // The move has failed, and the target deletes its copies.
  copying,     // The tasks run, and the target copies the volumes.
  stopping,    // The tasks are ended, and none starts until `retiring`.
  finishing,   // The target copies the last difference.
  arriving,    // The copies become the target's volumes. The move can no longer be cancelled.
  switching,   // The documents of services and groups get the new agent.
  retiring,    // The tasks start on the target, and the source marks its copies as stale.
};

// Describes what the tasks of a set need from its target.
struct VolumeSetDemand {
  std::vector<std::string> services{};
  std::string resources{};
  std::string role{};
  std::vector<PlacementRule> placement{};
  std::vector<std::string> features{};
  CLUSTER_FIELDS(services, resources, role, placement, features)
  friend bool operator==(const VolumeSetDemand&, const VolumeSetDemand&) = default;
};

// All names have the prefix of their project.
struct VolumeSet {
  std::vector<std::string> volumes{};
  std::vector<std::string> external{};  // These volumes are attached anew instead of being copied.
  std::vector<std::string> groups{};
  VolumeSetDemand demand{};
  std::vector<std::string> occupied{};  // These agents have other volumes of the same names.
  VolumeSetStep step = VolumeSetStep::waiting;
  std::uint64_t number = 0;  // Later moves to an agent have higher ones.
  std::string to{};
  std::map<std::string, VolumeIdentity> identities{};  // The copies get them in `arriving`.
  std::string problem{};                               // Says why the move does not proceed.
  CLUSTER_FIELDS(volumes, external, groups, demand, occupied, step, number, to, identities, problem)
  friend bool operator==(const VolumeSet&, const VolumeSet&) = default;

  bool has(const std::string& volume) const {
    return std::ranges::count(volumes, volume) + std::ranges::count(external, volume) > 0;
  }
  bool reserves_room() const {
    return step >= VolumeSetStep::copying && step < VolumeSetStep::retiring && !to.empty();
  }
  bool holds_tasks() const {
    return step >= VolumeSetStep::stopping && step < VolumeSetStep::retiring;
  }
  bool is_committed() const { return step >= VolumeSetStep::arriving; }
};

struct EvacuationRecord {
  std::vector<VolumeSet> sets{};
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(sets)
  friend bool operator==(const EvacuationRecord&, const EvacuationRecord&) = default;
};

inline std::string document_of_evacuation(const AgentId& agent) {
  return std::string(evacuation_documents) + agent.value();
}
// Returns an empty id if the document stores something else.
inline AgentId agent_of_evacuation(const std::string& document) {
  return document.starts_with(evacuation_documents)
             ? AgentId(document.substr(evacuation_documents.size()))
             : AgentId();
}

std::string title_of(const VolumeSet&);     // "volume data (with 2 more)"
std::string progress_of(const VolumeSet&);  // "volume data is moving to agent b (copying)"

std::string to_json(const EvacuationRecord&);
Result<EvacuationRecord> parse_evacuation_record(std::string_view json);

namespace documents {
inline constexpr DocumentKind<EvacuationRecord> evacuations{
    .prefix = evacuation_documents, .decode = parse_evacuation_record, .encode = to_json};
}  // namespace documents

}  // namespace cluster

template <>
struct cluster::Words<cluster::VolumeSetStep> {
  static constexpr std::array<std::string_view, 8> all{"waiting",   "discarding", "copying",
                                                       "stopping",  "finishing",  "arriving",
                                                       "switching", "retiring"};
};
