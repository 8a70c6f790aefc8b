#include "master/planner/network_reasons.hpp"

#include <cstddef>

namespace cluster::planner {

std::vector<std::string> network_reasons(const master::LiveView& live,
                                         const std::set<AgentId>& agents) {
  constexpr std::size_t network_reasons_max = 3;
  std::vector<std::string> reasons;
  for (const auto& [agent, problems] : live.problems) {
    for (const AgentProblem& problem : problems) {
      if (problem.kind != wire::problem_network ||
          (!agents.contains(agent) && !agents.contains(AgentId(problem.peer))))
        continue;
      reasons.push_back("on agent " + agent.value() + ", " + problem.message);
      if (reasons.size() == network_reasons_max) return reasons;
    }
  }
  return reasons;
}

}  // namespace cluster::planner
