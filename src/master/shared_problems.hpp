// Some problems of agents name a task, its files or its registry. These functions leave out what a
// user must not learn about the work of others. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/wire/agent_problem.hpp"

namespace cluster::master {

inline constexpr const char* problem_launches = "launches";
inline constexpr const char* problem_registry = "registry";

inline std::string shared_message(const AgentProblem& problem) {
  if (problem.kind == problem_launches) return "launches have failed on it";
  if (problem.kind == problem_registry) return "it cannot pull from a registry";
  if (problem.kind == wire::problem_unfenced)
    return "fencing cannot stop a task that an earlier release has started";
  return problem.message;
}

// The owner of a failed launch or pull finds its cause in the task.
inline std::vector<AgentProblem> shared_problems(std::vector<AgentProblem> problems) {
  std::erase_if(problems, [](const AgentProblem& one) {
    return !one.blocks_launches && (one.kind == problem_launches || one.kind == problem_registry);
  });
  for (AgentProblem& one : problems) one.message = shared_message(one);
  return problems;
}

}  // namespace cluster::master
