// Finds out at an agent's start whether it joins the task network, and with which subnet.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/container/network_options.hpp"
#include "api/model/agent_network.hpp"
#include "cluster/agent.hpp"

namespace cluster::agentlib {

// This file is in `network_directory`.
inline constexpr const char* wireguard_key_file = "wireguard.key";

// Returns one line that says what is wrong and how to correct it, or an empty text.
std::string problem_of_network_options(const TaskNetworkOptions&);

struct NetworkSupport {
  AgentNetwork network{};  // The agent registers with it.
  std::string missing{};   // Why tasks get no cluster-wide addresses here; empty: they do.
  // True: that is intended, and tasks with the mode `cluster` run with mapped ports instead.
  bool maps_ports = false;
  std::string no_router{};  // Why an agent without root cannot connect its own tasks either.
};
// `no_bridge` says why the mode `bridge` does not work here; empty: it does.
NetworkSupport find_network_support(const AgentOptions&, const AgentId&,
                                    const std::string& no_bridge);

// Returns the absolute path of the directory of `RouterHandle`.
std::string router_directory_of(const std::string& agent_directory, const TaskNetworkOptions&);

struct MachineRoute {
  SubnetAddress destination{};
  std::uint32_t metric = 0;
};
// Returns the main routing table without default routes.
std::vector<MachineRoute> read_machine_routes();

}  // namespace cluster::agentlib
