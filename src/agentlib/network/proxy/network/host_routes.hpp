// Says which task each port of a machine leads to (api/model/host_ports.hpp). Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "agentlib/network/proxy/network/network_view.hpp"

namespace cluster::proxy {

struct HostSocket {
  std::uint32_t address = 0;
  std::uint16_t port = 0;
  bool is_udp = false;
  friend auto operator<=>(const HostSocket&, const HostSocket&) = default;
};

struct HostRoute {
  HostSocket target{};
  bool admits_outside = false;  // This concerns forwarded connections that come from no task.
  bool admits_bridge = false;
};

struct HostRoutes {
  std::set<std::uint32_t> own_addresses{};  // A host name of this machine may resolve to these.
  std::map<HostSocket, HostRoute> routes{};
  bool can_match_sockets = false;  // The kernel has nftables' expression `socket`.
};

std::map<HostSocket, HostRoute> plan_host_routes(const std::vector<NetworkPeer>&,
                                                 const std::set<std::uint32_t>& own_addresses);

// Returns the UDP ports whose route is new, gone or different.
std::set<HostSocket> changed_udp_routes(const HostRoutes& before, const HostRoutes& after);

}  // namespace cluster::proxy
