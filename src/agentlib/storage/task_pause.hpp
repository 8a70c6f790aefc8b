// Pauses running tasks with SIGSTOP. `runs` are their run directories. A marker file in each tells
// a restarted agent which tasks it must resume.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <string>
#include <vector>

namespace cluster::agentlib {

// Returns once all their processes have stopped, or else says why they have not.
std::string pause_tasks(const std::vector<std::string>& runs);
bool are_paused(const std::vector<std::string>& runs);
// Leaves tasks alone that `pause_tasks` has not paused.
void resume_tasks(std::vector<std::string> runs);
// Begins or ends a user's pause. The task runs when both this pause and that of `pause_tasks` have
// ended. Returns the problem, if any.
std::string set_suspended(const std::string& run, bool is_wanted);

}  // namespace cluster::agentlib
