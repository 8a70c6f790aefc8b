// Tells whether a list of tasks is truncated. A view has rows only for the front of a long queue
// or of a large array, so the total comes from the jobs. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

struct WaitingCount {
  std::uint64_t listed = 0;
  std::uint64_t total = 0;

  bool is_truncated() const { return listed < total; }
  std::string notice() const;
};

// Counts what the caller may see. No jobs, and an empty project, stand for all.
WaitingCount waiting_count_of(const View&, const registry::CallerRights&,
                              const std::vector<std::string>& sorted_jobs,
                              const std::string& project = {});
// Returns how many of these the view has no row for. It counts nothing if the queue is short.
std::uint64_t count_unlisted_tasks(const View&, const registry::CallerRights&,
                                   const std::vector<std::string>& sorted_jobs,
                                   const std::string& project = {});

}  // namespace cluster::operators
