// Finds the failed probes of the task network that concern some agents. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "master/live_view.hpp"

namespace cluster::planner {

// Returns the first few problems that these agents report, or that others report about them.
std::vector<std::string> network_reasons(const master::LiveView&, const std::set<AgentId>&);

}  // namespace cluster::planner
