// The files of volumes that move to this agent: see `ArrivalDisk` in arrivals.hpp. These functions
// block. `directory` holds the agent's persistent volumes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "agentlib/volumes/arrivals.hpp"

namespace cluster::agentlib {

// A note is one line: "1734 complete".
std::string encode_arrival_note(ArrivalNote);
std::optional<ArrivalNote> decode_arrival_note(std::string_view);

Result<ArrivalNote> read_arrival_note(const std::string& directory, const std::string& volume);
Result<void> write_arrival_note(const std::string& directory, const std::string& volume,
                                ArrivalNote);

Result<void> take_incoming(const std::string& directory, const std::string& volume);
Result<void> remove_incoming(const std::string& directory, const std::string& volume);

}  // namespace cluster::agentlib
