// The ages of ended jobs. Leaders add up how long they have led since certain positions of the log,
// so no wall clock decides when a job expires (ADR 0097).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"

namespace cluster {

// The entries before `position` are at least `age` old.
struct JobAgeMark {
  std::uint64_t position = 0;
  Duration age{};
  CLUSTER_FIELDS(position, age)
  friend bool operator==(const JobAgeMark&, const JobAgeMark&) = default;
};

struct JobAgesRecord {
  Duration age_max = std::chrono::hours(7 * 24);
  std::vector<JobAgeMark> marks{};  // Oldest first.
  // Storing the document forgets the jobs that ended before this position, except for `spared`.
  std::uint64_t expired_before = 0;
  std::vector<std::string> spared{};
  std::map<std::string, std::string> newer{};
  CLUSTER_FIELDS(age_max, marks, expired_before, spared)
  friend bool operator==(const JobAgesRecord&, const JobAgesRecord&) = default;
};

std::string to_json(const JobAgesRecord&);
Result<JobAgesRecord> parse_job_ages(std::string_view json);

namespace documents {
inline constexpr DocumentKind<JobAgesRecord> job_ages{
    .prefix = "job-ages", .decode = parse_job_ages, .encode = to_json};
}  // namespace documents

}  // namespace cluster
