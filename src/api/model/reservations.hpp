// Reservations and volumes: which resources of an agent are set aside, and for whom.
//
// Resources belong to nobody or to a chain of holders, in which each role lies within the one
// before. What is reserved for `eng` may be reserved further for `eng/prod`, and returns to `eng`
// when that reservation ends. The chain identifies the reservation, and everything within it
// (deeper reservations, volumes, resources that tasks use) counts as a part of it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/agent_parts.hpp"
#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

using VolumeId = Name<struct VolumeTag>;  // Unique on its agent.
constexpr std::string_view subject_of(const VolumeId*) { return "volume"; }

using Holders = std::vector<Holder>;  // Empty: not reserved.

// Disk space that outlives the tasks that use it.
struct Volume {
  enum class State : std::uint8_t {
    // Its disk is allocated; the agent has not confirmed it yet. No volume begins so since format
    // 9:
    // agents create a volume for its first task.
    creating = 0,
    ready = 1,  // Tasks may use it.
    // No task may use it; the agent has not confirmed its removal yet. Since format 9, it has no
    // disk then, so that the disk can be used at once.
    destroying = 2
  };

  VolumeId id;
  Holders holders;         // The reservation that its disk is taken from.
  Scalar disk;             // MiB
  bool is_shared = false;  // Several tasks may use it at a time.
  State state = State::creating;
  WallTime since{};
  // Where its tasks see it, unless they choose another place. Since format 9.
  std::string target{};

  CLUSTER_FIELDS(id | may_be_empty, holders, disk, is_shared, state, since, target | added_later)
  friend bool operator==(const Volume&, const Volume&) = default;
};
constexpr Volume::State last_value(Volume::State) { return Volume::State::destroying; }

}  // namespace cluster
