// Describes why an agent can't run tasks at present, or should get fewer of them.
#pragma once

#include <string>
#include <string_view>

#include "cluster/client/agent_parts.hpp"

namespace cluster::wire {

// The reason of a task that was `dropped` although the agent has found no problem with itself:
// perhaps the task can't be launched anywhere. Other reasons are kinds of problems, as below.
inline constexpr std::string_view dropped_unclear = "agent";

// The reason of a task that was `dropped` because a registry or another server, from which its
// files come, did not answer. Other tasks can start on the agent.
inline constexpr std::string_view dropped_source = "source";

inline constexpr const char* problem_network = "network";  // An agent's probes find this kind.
// An agent finds these kinds with its directory or that of its volumes.
inline constexpr const char* problem_disk_stalled = "disk_stalled";
inline constexpr const char* problem_disk_failed = "disk_failed";
// An agent with fencing reports these kinds.
inline constexpr const char* problem_fenced = "fenced";      // Its lease has expired.
inline constexpr const char* problem_unfenced = "unfenced";  // A task does not obey the lease.

// The leader finds these kinds of problems.
inline constexpr const char* problem_partition = "partition";  // It is silent, like most others.
inline constexpr const char* problem_returning = "returning";  // It waits for others to return.
inline constexpr const char* problem_duplicate = "duplicate";  // A copy of it is being rejected.
inline constexpr const char* problem_maintenance = "maintenance";  // Its machine is down.
inline constexpr const char* problem_refused = "refused";    // It is gone, but tries to register.
inline constexpr const char* problem_outdated = "outdated";  // It is refused for its release.

using cluster::AgentProblem;

inline bool is_disk_fault(const AgentProblem& problem) {
  return problem.kind == problem_disk_stalled || problem.kind == problem_disk_failed;
}

}  // namespace cluster::wire
