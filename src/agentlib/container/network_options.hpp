// The network options and files that also concern an agent without the task network.
#pragma once

#include <optional>
#include <string>

#include "api/model/agent_network.hpp"
#include "cluster/agent.hpp"

namespace cluster::agentlib {

inline constexpr const char* extra_ports_file = "extra_ports";  // In the run directory.
// These files are in `network_directory`.
inline constexpr const char* subnet_file = "subnet";  // Exists while the kernel is set up for it.
// Lists the addresses of machines whose ports lead to tasks, one in each line.
inline constexpr const char* task_hosts_file = "task_hosts";

inline std::string network_directory(const std::string& agent_directory) {
  return agent_directory + "/network";
}

std::optional<SubnetAddress> parse_network_range(const std::string& text);

// Returns what is wrong with the options of the mode `bridge`, or an empty text.
std::string problem_of_bridge_options(const TaskNetworkOptions&);

// Returns the address at which a rootless agent opens the ports of tasks; empty: all.
std::string mapped_ports_address(const AgentOptions&);

}  // namespace cluster::agentlib
