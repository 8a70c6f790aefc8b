// The filters of `JobApi::search`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct JobSearchOptions {
  // Any of "active", "stopping", "succeeded", "failed", "stopped" and "skipped". Default: all.
  std::vector<std::string> states{};
  std::string name{};                        // The id or name of a job, a service or a schedule.
  WallTime since{};                          // Omits the jobs that have ended earlier.
  std::optional<std::uint32_t> limit{};      // Yields only this many, which were submitted last.
  std::optional<std::uint32_t> ended_max{};  // Limits only the ended jobs in that way.
  CLUSTER_FIELDS(states, name, since, limit, ended_max)
  friend bool operator==(const JobSearchOptions&, const JobSearchOptions&) = default;
};

}  // namespace cluster
