// Measures what the size of a state costs. The functions print JSON lines.
#pragma once

#include <cstdint>
#include <string>

namespace bench {

// Restarts a `DurableState` of this size, in turns with one of 1 MiB.
void measure_durable_restart(const std::string& folder, std::uint64_t mebibytes);
// Counts the bytes of the snapshots that are written while a state in memory grows to this size.
void measure_snapshots(const std::string& folder, std::uint64_t mebibytes);

}  // namespace bench
