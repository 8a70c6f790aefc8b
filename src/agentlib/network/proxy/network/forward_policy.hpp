// Lets the task network work on machines whose firewall drops forwarded packets by default, as with
// Docker or ufw. A packet must pass every table, so the agent's own cannot accept it for the
// others.
//
// The exceptions are appended, so the operator's explicit rules still come first.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "api/model/agent_network.hpp"

namespace cluster::proxy {

// Adds missing exceptions to the forward chains with the policy `drop`, of iptables and nftables.
// With `respects_firewall` they accept no connections from outside the task network. Without it,
// the agent's own table refuses those, unless it has translated them.
// Blocks. Returns what went wrong, or nothing.
std::string add_forward_exceptions(const AgentNetwork&, bool respects_firewall);
void remove_forward_exceptions(const SubnetAddress&);

// Tells whether the machine has a firewall that connections would bypass if the kernel translated
// them: an input chain with any rule, or an input or forward chain with the policy `drop`.
class FirewallWatch {
 public:
  bool has_firewall();  // Blocks. The answer may be a second old.

 private:
  bool has_firewall_ = false;
  std::uint32_t rules_version_ = 0;
  std::chrono::steady_clock::time_point read_at_{};
};

}  // namespace cluster::proxy
