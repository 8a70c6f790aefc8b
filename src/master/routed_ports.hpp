// Finds the ports of `expose.tcp`, at which an ingress beside any agent may listen.
#pragma once

#include <cstdint>
#include <utility>

#include "master/state/cluster_state.hpp"

namespace cluster::master {

// Returns the ports that are terms of an index.
template <class Terms>
Resources ports_in_terms(const Terms& all, Interval within) {
  Ranges ranges;
  for (auto at = all.lower_bound(number_term(within.first)); at != all.end(); ++at) {
    const std::uint64_t port = number_in_term(at->first);
    if (port >= within.end) break;
    ranges.push_back({port, port + 1});
  }
  Resources ports;
  ports.set("ports", std::move(ranges));
  return ports;
}

Resources routed_ports(const ClusterState&, Interval within);
// Returns the ports among these resources that frameworks do not get; none without teams.
Resources withheld_ports(const ClusterState&, const Resources&);

}  // namespace cluster::master
