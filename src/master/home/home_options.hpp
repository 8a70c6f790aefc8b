// Both ends of an uplink share these options and this view of the masters.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::master {

struct HomeOptions {
  NodeId self;
  ClusterUid cluster;
  Duration agent_timeout = std::chrono::seconds(15);
  Duration ping_interval = std::chrono::seconds(1);
  std::size_t sessions_max = 20'000;

  // A home or an uplink that is silent for so long has failed. Its agents then still have time to
  // move before they are lost, and before the shortest lease expires.
  Duration silence_max() const {
    const Duration longest = std::max<Duration>(ping_interval, std::chrono::seconds(1)) * 5 / 2;
    return std::clamp<Duration>(agent_timeout / 3, std::chrono::milliseconds(500), longest);
  }
  // Agents wait for a silent home for so long. A round over thousands of sockets can take seconds
  // on a busy machine, and agents that left meanwhile would only add to the load.
  Duration patience(std::size_t connections) const {
    const auto factor =
        static_cast<Duration::rep>(std::min<std::size_t>(connections / 1000, 2)) + 1;
    return std::max(silence_max(), std::min(silence_max() * factor, agent_timeout / 2));
  }
  Duration heartbeat_interval() const { return silence_max() / 4; }  // That of uplinks.
  Duration tick_interval() const { return silence_max() / 8; }
  // A home without a leader keeps its agents for so long.
  Duration hold_max(std::size_t connections) const {
    return std::clamp<Duration>(agent_timeout * 2 / 3, std::chrono::seconds(2), silence_max() * 4) +
           (patience(connections) - silence_max()) * 4;
  }
};

struct MastersView {
  std::vector<NodeId> members{};
  NodeId leader{};  // 0: the log knows none.
  Endpoint leader_endpoint{};
  std::uint64_t own_term = 0;  // Not 0 while this master's core runs.

  bool has(NodeId member) const { return std::ranges::count(members, member) > 0; }
};

}  // namespace cluster::master
