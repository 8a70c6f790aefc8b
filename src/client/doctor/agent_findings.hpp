// What `cluster doctor` says about agents that are silent, unreachable or cloned.
#pragma once

#include <vector>

#include "client/doctor/diagnosis.hpp"

namespace cluster::calls {

// True for the problems that `look_at_absent_agents` reports.
bool is_about_absence(const wire::AgentProblem&);
void look_at_absent_agents(const Evidence&, std::vector<Finding>&);

}  // namespace cluster::calls
