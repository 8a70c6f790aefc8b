#include "agentlib/network/proxy/network/host_routes.hpp"

#include <string>

#include "agentlib/network/proxy/ipv4.hpp"
#include "api/model/host_ports.hpp"

namespace cluster::proxy {
namespace {

void add_host_routes(std::uint32_t machine, bool is_here, const wire::NetworkTask& task,
                     std::map<HostSocket, HostRoute>& routes) {
  for (const wire::HostPort& port : task.host_ports) {
    for (const bool is_udp : {false, true}) {
      if (port.protocol == (is_udp ? "tcp" : "udp")) continue;
      // Bridged tasks count as the default project, and their roles are unknown.
      routes[{machine, port.port, is_udp}] = {.target = {task.address, port.target, is_udp},
                                              .admits_outside = true,
                                              .admits_bridge = task.project.empty()};
    }
  }
  if (!task.has_random_ports) return;
  // The task's own filter must see the address of an outside client, which a tunnel would hide.
  for (const std::uint16_t port : random_ports_of(task.address)) {
    routes.try_emplace({machine, port, false},
                       HostRoute{.target = {task.address, port, false}, .admits_outside = is_here});
  }
}

}  // namespace

std::map<HostSocket, HostRoute> plan_host_routes(const std::vector<NetworkPeer>& peers,
                                                 const std::set<std::uint32_t>& own_addresses) {
  std::map<HostSocket, HostRoute> routes;
  for (const NetworkPeer& peer : peers) {
    const bool is_here = peer.path == PeerPath::same_machine;
    for (const wire::NetworkTask& task : peer.row->tasks) {
      if (task.host.empty()) continue;
      std::set<std::uint32_t> machines = is_here ? own_addresses : std::set<std::uint32_t>();
      for (const std::string& text : {peer.row->machine, task.host}) {
        const auto address = parse_ipv4(text);
        if (address && !text.starts_with("127.")) machines.insert(*address);
      }
      for (const std::uint32_t machine : machines) add_host_routes(machine, is_here, task, routes);
    }
  }
  return routes;
}

std::set<HostSocket> changed_udp_routes(const HostRoutes& before, const HostRoutes& after) {
  std::set<HostSocket> changed;
  const auto compare = [&](const HostRoutes& one, const HostRoutes& other) {
    for (const auto& [socket, route] : one.routes) {
      if (!socket.is_udp) continue;
      const auto same = other.routes.find(socket);
      if (same == other.routes.end() || same->second.target != route.target) changed.insert(socket);
    }
  };
  compare(before, after);
  compare(after, before);
  return changed;
}

}  // namespace cluster::proxy
