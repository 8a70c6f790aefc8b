#include "agentlib/network/proxy/published/port_rules.hpp"

#include <algorithm>
#include <cstddef>

#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "agentlib/network/task_link.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::proxy {

std::string published_port_rules(const std::string& table,
                                 const std::vector<PublishedRoute>& routes) {
  std::string rules;
  for (const PublishedRoute& route : routes) {
    const PublishedPort& port = route.port;
    // A rule for a loopback address would open the port to neighbours that route 127.0.0.1 here.
    if (!route.is_direct || route.targets.empty() || port.address.starts_with("127.")) continue;
    rules += "    ";
    if (route.is_behind_firewall)
      rules += "iifname \"" + std::string(agentlib::task_device_prefix) + "*\" ";
    rules += (port.address.empty() ? "" : "ip daddr " + port.address + " ") + port.protocol +
             " dport " + std::to_string(port.port) + " ct label set " +
             std::to_string(published_label) + " dnat ip to numgen random mod " +
             std::to_string(route.targets.size()) + " map {";
    for (std::size_t i = 0; i < route.targets.size(); ++i) {
      rules += (i == 0 ? " " : ", ") + std::to_string(i) + " : " + route.targets[i].address +
               " . " + std::to_string(route.targets[i].port);
    }
    rules += " }\n";
  }
  if (rules.empty()) return {};
  // The virtual addresses of services are local too, so their rules come first.
  return "table ip " + table + "\ndelete table ip " + table + "\ntable ip " + table +
         " {\n  chain prerouting {\n    type nat hook prerouting priority -99;\n"
         "    fib daddr type != local accept\n" +
         rules + "  }\n}\n";
}

bool is_stale_published_flow(const Flow& flow, const std::vector<PublishedRoute>& routes) {
  if (!flow.is_published) return false;
  const PublishedPort used{.address = flow.destination.address,
                           .port = flow.destination.port,
                           .protocol = flow.is_udp ? "udp" : "tcp"};
  const auto route = std::ranges::find_if(
      routes, [&](const PublishedRoute& one) { return ports_overlap(one.port, used); });
  return route != routes.end() && std::ranges::count(route->targets, flow.backend) == 0;
}

}  // namespace cluster::proxy
