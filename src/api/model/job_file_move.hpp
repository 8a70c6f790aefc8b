// The progress of moving the outputs and failure logs of jobs away from a drained agent (ADR 0097).
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"

namespace cluster {

// Agents that can send and fetch these files report this feature.
inline constexpr const char* feature_job_files = "job_files";
// It stands for these files in `AccessQuery::volume`. No volume has this name.
inline constexpr const char* job_files_in_query = "job files";
// An agent has a problem of this kind while its document exists.
inline constexpr const char* problem_job_files = "job_files";

struct JobFileMove {
  std::string to{};       // This agent may read the files.
  std::string problem{};  // Why the latest attempt has failed.
  std::map<std::string, std::string> newer{};
  CLUSTER_FIELDS(to, problem)
  friend bool operator==(const JobFileMove&, const JobFileMove&) = default;
};

std::string to_json(const JobFileMove&);
Result<JobFileMove> parse_job_file_move(std::string_view json);

namespace documents {
// The key is the id of the drained agent.
inline constexpr DocumentKind<JobFileMove> job_file_moves{
    .prefix = "job-file-move/", .decode = parse_job_file_move, .encode = to_json};
}  // namespace documents

}  // namespace cluster
