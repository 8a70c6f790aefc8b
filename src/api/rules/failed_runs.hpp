// Counts how many runs of a schedule have failed since its last success.
#pragma once

#include <string>
#include <vector>

#include "api/model/records.hpp"

namespace cluster::rules {

struct FailedRuns {
  std::size_t count = 0;
  std::string last{};  // The id of the latest one.
  std::string text{};  // "its last 3 runs have failed; the last error: ..."
};

// `runs` are those of one schedule, in any order. Unfinished and stopped ones are ignored.
FailedRuns failed_runs(std::vector<const JobRecord*> runs);

}  // namespace cluster::rules
