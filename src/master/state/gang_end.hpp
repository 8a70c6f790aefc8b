// Gangs that end with their rank 0 (docs/applications/gangs.md).
#pragma once

#include <cstddef>

#include "formats/state_rules.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// An earlier leader may have stored the setting without knowing it, so the format decides too.
inline bool ends_with_rank_0(const ClusterState& state, const JobRecord& job, std::size_t stage) {
  return job.spec.stages[stage].settings.ends_with_rank_0 && is_batch_gang(job, stage) &&
         state.format() >= format_of_gang_ends;
}

// True if rank 0 has succeeded for the whole gang. Members that still run must be stopped.
inline bool is_gang_complete(const ClusterState& state, const JobRecord& job, std::size_t stage) {
  return ends_with_rank_0(state, job, stage) &&
         job.tasks[stage].front().state == JobTask::State::succeeded;
}

}  // namespace cluster::registry
