// A replica stores this about itself, beside its members: docs/PROTOCOL.md, "A replica's record".
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>

#include "cluster/types.hpp"

namespace cluster::replog {

// Tells apart logs of one name. Of two logs that meet, the one with the higher id is the second.
struct FoundingId {
  std::uint64_t value = 0;  // 0: the log was founded without one, or the replica has not been told.

  static FoundingId at(WallTime time, std::uint64_t random) {
    const auto since = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
    return {dated_bit | (static_cast<std::uint64_t>(since.count()) << 16) | (random & 0xffff)};
  }
  // The log follows a removal, restore or recovery, so an earlier one of its name may live on.
  static FoundingId of_successor(std::uint64_t random) { return {(random >> 1) | 1}; }

  bool is_successor() const { return value != 0 && value < dated_bit; }
  explicit operator bool() const { return value != 0; }
  friend auto operator<=>(const FoundingId&, const FoundingId&) = default;

  static constexpr std::uint64_t dated_bit = std::uint64_t{1} << 63;
};

// The values of both enumerations are stored: never renumber them.
enum class StateHome : std::uint8_t {
  unrecorded = 0,  // See src/formats/log_directory.
  none = 1,        // The log has no state: its kept entries are all its data.
  snapshots = 2,
  elsewhere = 3,  // The truncated entries are in a `DurableState`.
};
enum class Admission : std::uint8_t { unknown = 0, sole_founder = 1, founder = 2, token = 3 };

struct ReplicaRecord {
  FoundingId founding{};
  StateHome state = StateHome::unrecorded;
  Admission admission = Admission::unknown;
  std::uint64_t join_secret = 0;  // The secret of the token that it joined with.
  bool was_witness = false;
  bool is_second_log = false;  // It has stopped for good.

  bool exists() const { return state != StateHome::unrecorded; }
  bool has_state() const { return state == StateHome::snapshots || state == StateHome::elsewhere; }
  bool is_founder() const {
    return admission == Admission::sole_founder || admission == Admission::founder;
  }
  friend bool operator==(const ReplicaRecord&, const ReplicaRecord&) = default;
};

}  // namespace cluster::replog
