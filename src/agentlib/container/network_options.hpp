// The network options and files that also concern an agent without the task network.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "api/model/agent_network.hpp"
#include "api/model/task_key.hpp"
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

// This directory has a file for each task whose mapped ports are protected, until the task ends
// (agentlib/network/task_link.hpp). The name has the suffix until the kernel has the rules.
inline std::string gate_directory(const std::string& agent_directory) {
  return network_directory(agent_directory) + "/gate";
}
inline std::string gate_file(const TaskKey& key) {
  return std::to_string(std::hash<std::string>()(key.framework.value() + "/" + key.task.value()));
}
inline constexpr const char* gate_request_suffix = ".wanted";

std::optional<SubnetAddress> parse_network_range(const std::string& text);

// Returns what is wrong with the options of the mode `bridge`, or an empty text.
std::string problem_of_bridge_options(const TaskNetworkOptions&);

// Returns the address at which a rootless agent opens the ports of tasks; empty: all.
std::string mapped_ports_address(const AgentOptions&);

}  // namespace cluster::agentlib
