#include "api/rules/failed_runs.hpp"

#include <algorithm>
#include <functional>

namespace cluster::rules {

FailedRuns failed_runs(std::vector<const JobRecord*> runs) {
  std::erase_if(runs, [](const JobRecord* run) {
    return run->state != JobState::failed && run->state != JobState::succeeded;
  });
  std::ranges::sort(runs, std::greater(), &JobRecord::ended_at);
  const auto success = std::ranges::find(runs, JobState::succeeded, &JobRecord::state);
  const auto count = static_cast<std::size_t>(success - runs.begin());
  if (count == 0) return {};
  const std::string lead =
      count == 1 ? "its last run has failed: "
                 : "its last " + std::to_string(count) + " runs have failed; the last error: ";
  return {
      .count = count, .last = runs.front()->spec.id.value(), .text = lead + runs.front()->message};
}

}  // namespace cluster::rules
