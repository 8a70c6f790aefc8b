// The rules of the packet filter that carry out `allow_from`, as input for nft. Pure.
//
// The client's machine vouches for a connection, and the instance's machine refuses all others. So
// whatever one of them does not know yet is refused. Within a machine, a label of the connection
// says that somebody vouches for it. Between networks, a value of DSCP in the first packet says so,
// and machines remove this value from all other packets that leave them.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "agentlib/guard/guard_records.hpp"

namespace cluster::agentlib {

// The tasks of one service or job on this machine.
struct GuardClient {
  std::set<std::string> cgroups{};    // Tasks on the machine's network.
  std::set<std::string> addresses{};  // Tasks with a network of their own.
  GuardPlaces known{};                // The services and instances that the masters have named.
  // The instances of this agent, which need no masters: ports of the machine, and own addresses.
  std::set<std::uint16_t> ports_here{};
  std::set<std::string> addresses_here{};
};

struct GuardFacts {
  GuardSetup setup{};  // `tasks` is empty if there is no such cgroup at present.
  std::vector<GuardClient> clients{};
  std::set<std::string> gates{};       // The addresses of services that have `allow_from`.
  std::set<std::uint16_t> closed{};    // The ports of this agent's instances that have it.
  GuardPlaces machines{};              // Other machines, with the ports that they may connect to.
  bool has_private_instances = false;  // One of these instances has a network of its own.
};

// Returns the commands that replace an agent's tables, and those that remove them.
std::string guard_rules(const std::string& table, const GuardFacts&);
std::string guard_removal(const std::string& table);

// Returns the commands for the own network of an instance that has `allow_from`.
std::string private_guard_rules();

}  // namespace cluster::agentlib
