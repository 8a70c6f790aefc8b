// The files of a task's output. The newest output is in the sandbox: `sandbox/stdout`. When that
// file is full, the supervisor moves it beside the sandbox, and its name tells which bytes of the
// whole output it has: `stdout.0-16777216`. The oldest of these are removed.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace cluster::agentlib {

struct OutputPart {
  std::uint64_t begin = 0;  // The bytes [begin, end) of the whole output.
  std::uint64_t end = 0;
  std::string path{};
  friend bool operator==(const OutputPart&, const OutputPart&) = default;
};

std::string parent_of_sandbox(const std::string& sandbox);

// Returns the full files of the output `sandbox/file`, the oldest first. The file in the sandbox
// continues at the end of the last one, or at 0.
std::vector<OutputPart> list_output_parts(const std::string& sandbox, const std::string& file);

// Returns the path of a full file.
std::string output_part_path(const std::string& sandbox, const std::string& file,
                             std::uint64_t begin, std::uint64_t end);

}  // namespace cluster::agentlib
