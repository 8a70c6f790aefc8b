// Changes of reservations and volumes, as the cluster's state records them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/model/reservations.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

using OperationId = Name<struct OperationTag>;
constexpr std::string_view subject_of(const OperationId*) { return "operation"; }

// A change of an agent's reservations or volumes. The record exists from its log entry until the
// requester has received the result.
struct OperationRecord {
  enum class Kind : std::uint8_t {
    reserve = 0,
    unreserve = 1,
    create_volume = 2,
    destroy_volume = 3,
    grow_volume = 4,  // This and the next: since format 9.
    shrink_volume = 5
  };
  enum class State : std::uint8_t {
    pending = 0,  // The agent has not completed its part.
    finished = 1,
    failed = 2  // The operation failed and was undone.
  };

  OperationId id;
  // The requester. Empty: an operator, who is informed by the entry's events.
  FrameworkId framework;
  AgentId agent;
  Kind kind = Kind::reserve;
  // The resources that are reserved or unreserved. The disk that a volume gets or gives back.
  Reservation reservation;
  // Used by the other kinds. The id is enough to destroy a volume. Another size needs the present
  // one, too, so that it is not changed twice.
  Volume volume;
  State state = State::pending;
  std::string message;
  WallTime since{};

  CLUSTER_FIELDS(id, framework | may_be_empty, agent, kind, reservation, volume, state, message,
                 since)
  friend bool operator==(const OperationRecord&, const OperationRecord&) = default;
};
constexpr OperationRecord::Kind last_value(OperationRecord::Kind) {
  return OperationRecord::Kind::shrink_volume;
}
constexpr bool is_of_volume(OperationRecord::Kind kind) {
  return kind != OperationRecord::Kind::reserve && kind != OperationRecord::Kind::unreserve;
}
constexpr OperationRecord::State last_value(OperationRecord::State) {
  return OperationRecord::State::failed;
}

}  // namespace cluster
