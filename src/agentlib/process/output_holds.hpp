// Attached readers keep the supervisor from removing output that they have not read. The agent
// writes the position of each into a file beside the sandbox: `stdout.reader-ID`. A hold expires
// unless it is renewed, so a reader that has died blocks the task only for a while.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace cluster::agentlib {

using HoldTime = std::chrono::steady_clock::time_point;
inline constexpr std::chrono::seconds output_hold_time{30};

struct OutputHold {
  std::uint64_t reader = 0;
  std::uint64_t offset = 0;  // The first byte that the reader still needs. UINT64_MAX: it has left.
};

// Does nothing if the task has no directory yet, or the disk is full.
void hold_output(const std::string& sandbox, const std::string& file, OutputHold, HoldTime now);

// Returns the lowest offset of all holds, or none without a reader. Removes the expired ones.
std::optional<std::uint64_t> held_output_offset(const std::string& sandbox, const std::string& file,
                                                HoldTime now);

}  // namespace cluster::agentlib
