// Carries out a `LinkPlan` with the programs ip, bridge and wg. All functions block, and those that
// return a text return what went wrong, or nothing.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agentlib/network/proxy/network/link_plan.hpp"

namespace cluster::proxy {

// `output` gets what the program wrote.
std::string run_network_tool(const std::string& program, std::vector<std::string> arguments,
                             const std::string& input = {}, std::string* output = nullptr);

// Returns the MTU of the interface of each IPv4 address, without those of tasks' veth pairs.
std::map<std::string, std::uint32_t> read_machine_addresses();

// Returns the address from which this machine would send to another one, or an empty text.
std::string source_address_for(const std::string& destination);

// Does not interrupt traffic on links that already fit. `directory` is `network_directory`.
std::string apply_links(const LinkPlan&, const std::string& directory);
// False if routes are missing, as after the loss of a device, or forwarding was switched off.
bool has_links(const LinkPlan&);
void remove_links(const SubnetAddress&);

}  // namespace cluster::proxy
