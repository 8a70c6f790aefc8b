// Counts the tasks and jobs of a view that a caller may see. For one who sees everything, it reads
// only the chunks that have changed since an earlier view. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/wire/search_messages.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

using CountsByState = std::map<std::string_view, std::uint64_t>;  // No count is 0.

struct JobTally {
  void add(const JobRecord&);

  CountsByState shown;   // By `state_text`.
  CountsByState stored;  // The same, but a stopped batch is active during its clean-up.
  std::uint64_t waiting_tasks = 0;
  std::vector<const JobRecord*> failed;
};

// In these functions, an empty project stands for all. The jobs are ordered by id.
std::vector<const JobRecord*> jobs_visible_in(const View&, const registry::CallerRights&,
                                              const std::string& project = {});
JobTally tally_jobs(const View&, const registry::CallerRights&, const std::string& project = {});
// Includes the history. A task that has failed because it had to make room counts as "evicted".
CountsByState count_launched_tasks(const View&, const registry::CallerRights&,
                                   const std::string& project = {});

wire::SummaryAnswer cluster_summary(const View&, const wire::GetSummary&,
                                    const registry::CallerRights&);

}  // namespace cluster::operators
