// Lets the task network work on machines whose firewall drops forwarded packets by default, as with
// Docker or ufw. A packet must pass every table, so the agent's own cannot accept it for the
// others.
//
// The exceptions are appended, so the operator's explicit rules still come first.
#pragma once

#include <string>

#include "api/model/agent_network.hpp"

namespace cluster::proxy {

// Adds missing exceptions to the forward chains with the policy `drop`, of iptables and nftables.
// With `respects_firewall` they accept no connections from outside the task network.
// Blocks. Returns what went wrong, or nothing.
std::string add_forward_exceptions(const AgentNetwork&, bool respects_firewall);
void remove_forward_exceptions(const SubnetAddress&);

}  // namespace cluster::proxy
