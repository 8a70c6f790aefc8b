// Says which lost tasks `ResumeTasks` can open again.
#pragma once

#include "registry/state/cluster_state.hpp"

namespace cluster::registry {

// True if the task of a job was lost with an agent that may return, is still wanted, and has no
// replacement. The leader keeps such a task out of the history, which has no specs.
bool is_resumable(const ClusterState&, const TaskRecord&);

}  // namespace cluster::registry
