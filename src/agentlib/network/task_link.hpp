// Prepares the network of a task with the mode `cluster`.
//
// src/agentlib/network/proxy/network sets up the machine, and says in a file which of the agent's
// addresses the packet filter knows. A task starts only when its address is there.
#pragma once

#include <cstdint>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>

#include "agentlib/container/network.hpp"
#include "agentlib/container/plan.hpp"
#include "api/model/agent_network.hpp"
#include "api/model/task_key.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

inline constexpr const char* task_device_prefix = "clt";
inline constexpr const char* network_status_file = "status";  // In `network_directory`.

// Returns "clt0a700705" for "clt" and 10.112.7.5.
std::string device_name(std::string_view prefix, std::uint32_t address);

struct NetworkStatus {
  std::uint32_t mtu = 0;
  std::set<std::string> tasks{};  // See `status_entry`.
  std::string problem{};          // Why the machine could not be set up.
  std::string router{};           // Without root: the name of the router that has the rules.
  std::string router_directory{};
  std::string machine{};  // The agent advertises this address.
  std::string range{};    // All subnets are in this block.
};
NetworkStatus read_network_status(const std::string& directory);
std::string encode(const NetworkStatus&);
std::string status_entry(std::uint32_t address, const std::string& project);

// Blocks until the machine is ready for the task's address, or fails after half a minute.
Result<void> await_task_network(const std::string& directory, const TaskSpec&,
                                const std::stop_token& cancel);

// Blocks until other machines cannot reach the task's private ports, and until the firewall decides
// about its other mapped ones. Fails if this agent cannot close the former. The task's file in
// `gate_directory` has the fields "private" and "open" for ports, or its "address".
Result<void> await_port_gate(const std::string& agent_directory, const NetworkContext&,
                             const TaskKey&, const TaskSpec&, const std::stop_token& cancel);

// Returns the plugin that makes the supervisor create a veth pair.
NetworkPlugin veth_plugin(const std::string& directory, const SubnetAddress&);

// For a task without a cluster-wide address: appends the mappings of base/task/extra_ports.hpp to
// its ports, and lists them in its run directory.
Result<void> map_extra_ports(TaskSpec&, std::string_view exposed, const std::string& run);

}  // namespace cluster::agentlib
