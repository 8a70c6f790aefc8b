// What `cluster doctor` says about agents that are silent, unreachable or cloned.
#pragma once

#include <string>
#include <vector>

#include "client/doctor/diagnosis.hpp"

namespace cluster::calls {

inline constexpr const char* start_node_advice =
    "Check its network, or start its node: `sudo cluster join` on its machine.";
// `machine` is the id of an agent or a member.
std::string replacement_advice(const std::string& machine);

// True for the problems that `look_at_absent_agents` reports.
bool is_about_absence(const wire::AgentProblem&);
void look_at_absent_agents(const Evidence&, std::vector<Finding>&);
// Reports what machines that have joined lack: support for images, or a host name of their own.
void look_at_joined_agents(const Evidence&, std::vector<Finding>&);

}  // namespace cluster::calls
