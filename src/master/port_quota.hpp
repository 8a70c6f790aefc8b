// Limits the number of agents' ports that the tasks and reservations of a role hold. Pure.
//
// Offers do not count, and have all free ports, because a framework may need a certain one.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "cluster/allocator.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

// Returns how many ports are in the offers of a role and the roles within it: on one agent, or on
// all if its id is empty.
using OfferedPorts = std::function<std::uint64_t(const std::string& role, const AgentId&)>;

struct PortQuota {
  std::string role{};  // It is empty if no limit applies.
  std::uint64_t limit = UINT64_MAX;
  std::uint64_t used = 0;
  AgentId agent{};  // If it is set, the limit applies only to this agent.

  std::uint64_t left() const { return limit > used ? limit - used : 0; }
  // Ports that a task can do without leave a quarter of the limit to those that tasks need.
  bool can_spare(std::uint64_t more) const { return more + limit / 4 <= left(); }
  std::string refusal(std::uint64_t more) const;  // Returns "" if so many are left.
};

// Returns the limit that leaves the role the fewest ports. A team's default refuses only growth. It
// also applies to the given agent by itself.
PortQuota port_quota_of(const ClusterState&, const Allocator&, const OfferedPorts&,
                        std::string_view role, const AgentId&, bool is_growth = true);

}  // namespace cluster::master
