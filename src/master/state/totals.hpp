// Counts of the state's objects, for metrics and limits. They read only rows that have changed
// since the last call, so do not call them while a command is applied.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "api/model/access.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// The quantities that `ClusterSizeLimits` limits, or a change of them.
struct ClusterSize {
  std::int64_t agents = 0;
  std::int64_t services = 0;
  std::int64_t instances = 0;
  std::int64_t jobs = 0;
  std::int64_t tasks = 0;
  std::int64_t job_bytes = 0;
  AccessObject object{};  // A change counts for the share of this object's team.
};
ClusterSize size_of_cluster(const ClusterState&);
ClusterSize size_of_job(const JobRecord&);
std::int64_t count_registered_agents(const ClusterState&);

// Has an entry for every state.
std::map<JobState, std::int64_t> count_jobs_by_state(const ClusterState&);

// `count_jobs_by_state` leaves these out.
std::int64_t count_skipped_jobs(const ClusterState&);

// The jobs of one project and role that have not ended. The texts are valid until the state
// changes.
struct OpenJobTotals {
  std::string_view project;  // Empty for the default project.
  std::string_view role;
  std::int64_t launched_tasks = 0;
  std::int64_t waiting_tasks = 0;
};
std::vector<OpenJobTotals> open_job_totals(const ClusterState&);

}  // namespace cluster::registry
