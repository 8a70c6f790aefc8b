// Lets the task network work on machines whose firewall drops forwarded packets by default, as with
// Docker or ufw. A packet must pass every table, so the agent's own cannot accept it for the
// others.
//
// The exceptions are appended, so the operator's explicit rules still come first. Conversely,
// `PortGate` keeps forwarded ports from bypassing the firewall.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agentlib/network/proxy/network/network_view.hpp"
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
  explicit FirewallWatch(bool only_input = false) : only_input_(only_input) {}
  bool has_firewall();  // Blocks. The answer may be a second old.

 private:
  bool only_input_;
  bool has_firewall_ = false;
  std::uint32_t rules_version_ = 0;
  std::chrono::steady_clock::time_point read_at_{};
};

// Decides which other machines reach the ports that the kernel maps to a root agent's tasks, on the
// bridge or as host ports of frameworks. Tasks and the machines of agents always do.
//
// For others, a private port is not translated, so it looks closed. On a machine with a firewall,
// an open port is not translated at first either. If the packet then passes all input chains, its
// sender is admitted for a minute, and the retransmission reaches the task. Unlike a proxy, this
// keeps the client's address and needs no process.
class PortGate {
 public:
  PortGate(std::string agent_directory, bool respects_firewall);

  // Follows the files of tasks (agentlib/network/task_link.hpp), the view and the firewall. It runs
  // programs only after a change. Blocks. Returns what went wrong, or nothing.
  std::string update(const NetworkView&, const std::string& agent);
  void forget() { rules_.clear(); }  // Makes the next update write the rules again.
  const std::string& table() const { return table_; }
  bool has_rules() const { return !rules_.empty(); }

 private:
  struct Task {
    std::set<std::uint16_t> closed{};
    std::set<std::uint16_t> open{};
    std::uint32_t address = 0;  // On the task network, where the masters list its host ports.
  };
  std::vector<std::string> read_tasks();  // Returns the names of those that wait.
  std::string plan(const NetworkView&, const std::string& agent);

  const std::string agent_directory_;
  const std::string table_;
  const bool respects_firewall_;
  FirewallWatch firewall_{true};
  std::map<std::string, Task> tasks_;  // By the names of their files.
  std::string rules_;                  // The kernel has these.
  bool may_have_table_ = true;         // The previous agent may have left one.
};

}  // namespace cluster::proxy
