// Says which lost tasks `ResumeTasks` can open again, and when the state was restored.
#pragma once

#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// True if the task of a job was lost with an agent that may return, is still wanted, and has no
// replacement. The leader keeps such a task out of the history, which has no specs.
bool is_resumable(const ClusterState&, const TaskRecord&);

// A volume is assumed to have had fewer moves and restores than this since a backup.
inline constexpr std::uint64_t generations_skipped = 1000;

// Returns the log position at which the masters last continued from a backup; 0: never.
std::uint64_t restored_at(const ClusterState&);
// True if the masters were restored, and the agent has neither registered since nor is gone.
bool is_missing_since_restore(const ClusterState&, const AgentRecord&);

}  // namespace cluster::registry
