// The files of the log archive (log_archive.hpp), below <agent's directory>/task-logs:
//
//   gaps                          log_gaps.hpp
//   of/<framework>/<task>/record  an `ArchivedLog`
//   of/<framework>/<task>/...     the output, at the same paths as in the task's directory
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "agentlib/retention/log_gaps.hpp"
#include "agentlib/retention/log_shares.hpp"

namespace cluster::agentlib {

inline constexpr const char* log_archive_name = "task-logs";
inline constexpr const char* log_gaps_file = "gaps";
inline constexpr const char* log_record_file = "record";
// It marks a task's directory that remains after its output has moved to the archive.
inline constexpr const char* logs_moved_file = "logs-moved";

inline std::string log_archive_directory(const std::string& agent_directory) {
  return agent_directory + "/" + log_archive_name;
}
inline std::string archived_logs_directory(const std::string& agent_directory) {
  return log_archive_directory(agent_directory) + "/of";
}
std::string archived_log_directory(const std::string& agent_directory, const TaskKey&);

// Returns what the functions of log_reader.hpp take as the task's sandbox.
std::string output_directory(const std::string& agent_directory, const TaskKey&);

// Calls `read(output_directory(...))`, and again if the output has moved meanwhile.
template <class Read>
auto with_output_directory(const std::string& agent_directory, const TaskKey& key, Read read) {
  for (;;) {
    const std::string directory = output_directory(agent_directory, key);
    auto result = read(directory);
    if (directory == output_directory(agent_directory, key)) return result;
  }
}

std::string encode_log_record(const ArchivedLog&);
// Both return none if the record is missing or torn.
std::optional<ArchivedLog> decode_log_record(const TaskKey&, std::string_view);
std::optional<ArchivedLog> read_log_record(const std::string& agent_directory, const TaskKey&);
LogGaps read_log_gaps(const std::string& agent_directory);

// Creates the directory `target` with hard links to the output in a task's directory.
bool link_outputs(const std::string& task_directory, const std::string& target);
// Frees all but the last lines of an archived log. Offsets do not change.
void cut_to_tails(const std::string& log_directory);

}  // namespace cluster::agentlib
