// Reads the output of a task. The task controls the file, so nothing about it is trusted.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/access/output_times.hpp"
#include "agentlib/process/output_file.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

// One of the files of an output.
struct OpenPart {
  std::uint64_t begin;  // The offset of its first byte in the whole output.
  OutputFile file;

  std::uint64_t end() const { return begin + static_cast<std::uint64_t>(file.size()); }
};

// Opens all files of an output, the oldest first. A missing file is no failure: it is created when
// the task starts.
Result<std::vector<OpenPart>> open_parts(const std::string& sandbox, const char* file);

struct LogPart {
  Bytes data;
  std::uint64_t offset = 0;  // The offset of the first byte of `data`.
  bool reached_end = false;
  bool lacks_start = false;  // As in `wire::LogChunk`.
};

// Returns up to `size_max` bytes of a sandbox's "stdout" or "stderr" from `offset` on. If those
// bytes were released (OutputLimiter) or did not fit on the disk, it starts at the next ones that
// exist. Fails with `not_found` if there is no sandbox. Returns nothing if the file is missing,
// because it is created when the task starts.
Result<LogPart> read_log(const std::string& sandbox, const char* file, std::uint64_t offset,
                         std::size_t size_max);

// Selects the part of the existing output that a reader gets. The latest of these beginnings
// counts.
struct LogStart {
  std::uint32_t lines = 0;  // The last lines; 0: all.
  WallTime since{};         // Only output of this time or later.
  bool only_new = false;    // Nothing.
};
// Returns the offset where that begins; 0 if there is no output yet.
std::uint64_t find_log_start(const std::string& sandbox, const char* file, const LogStart& start);

// Returns the times of the bytes [begin, end); the first may be of an earlier byte.
std::vector<OutputTime> log_times(const std::string& sandbox, const char* file, std::uint64_t begin,
                                  std::uint64_t end);

}  // namespace cluster::agentlib
