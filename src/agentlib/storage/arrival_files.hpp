// The files of volumes that move to this agent: see `ArrivalDisk` in arrivals.hpp. These functions
// block. `directory` holds the agent's persistent volumes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/result.hpp"

namespace cluster::agentlib {

struct ArrivalNote {
  enum class State : std::uint8_t {
    copying,
    complete,   // The last difference is on the disk.
    adopting,   // The copy is the volume, or becomes it.
    discarded,  // The move was given up.
    unused,     // The other agent has nothing to copy, because no task has had the volume.
  };
  std::uint64_t move = 0;  // 0: there has been none.
  State state = State::copying;
  friend bool operator==(const ArrivalNote&, const ArrivalNote&) = default;
};

// A note is one line: "1734 complete".
std::string encode_arrival_note(ArrivalNote);
std::optional<ArrivalNote> decode_arrival_note(std::string_view);

Result<ArrivalNote> read_arrival_note(const std::string& directory, const std::string& volume);
Result<void> write_arrival_note(const std::string& directory, const std::string& volume,
                                ArrivalNote);

// Earlier versions let users name a snapshot like the copy of a move, and jobs can still name a
// volume so. Renames such a directory, unless the latest move has created it.
Result<void> protect_from_move(const std::string& directory, const std::string& volume,
                               std::uint64_t move);
Result<void> take_incoming(const std::string& directory, const std::string& volume);
Result<void> remove_incoming(const std::string& directory, const std::string& volume);

}  // namespace cluster::agentlib
