#include "agentlib/network/proxy/published/port_forwarder.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <optional>
#include <sstream>
#include <utility>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/container/task_dns.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/proxy/packet_filter.hpp"
#include "agentlib/network/proxy/published/port_rules.hpp"
#include "agentlib/network/proxy/service_block.hpp"
#include "base/files/free_port.hpp"
#include "base/files/subprocess.hpp"
#include "base/random.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::proxy {
namespace {

constexpr const char* any_ipv4 = "0.0.0.0";
constexpr const char* loopback_ipv6 = "::1";

std::vector<std::string> rootless_listen_addresses() {
  std::set<std::string> addresses{agentlib::rootless_host_gateway};
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return {"127.0.0.1", agentlib::rootless_host_gateway};
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    const auto* place = reinterpret_cast<const sockaddr_in*>(one->ifa_addr);
    addresses.insert(ipv4_text(ntohl(place->sin_addr.s_addr)));
  }
  ::freeifaddrs(all);
  return {addresses.begin(), addresses.end()};
}

// Returns the ports that CNI maps to tasks, as "31000/tcp". No socket holds them.
std::set<std::string> ports_mapped_by_cni() {
  std::set<std::string> ports;
  std::string rules;
  agentlib::run_tool({.program = agentlib::find_program("iptables"),
                      .arguments = {"-t", "nat", "-S", "CNI-HOSTPORT-DNAT"}},
                     rules);
  std::istringstream words(rules);
  for (std::string word, protocol; words >> word;) {
    if (word == "-p") words >> protocol;
    if (word != "--dports" || !(words >> word)) continue;
    std::istringstream list(word);
    while (std::getline(list, word, ',')) ports.insert(word + "/" + protocol);
  }
  return ports;
}

Target socket_of(const PublishedPort& port) {
  return {.address = port.address.empty() ? any_ipv4 : port.address, .port = port.port};
}

const PublishedRoute* find_overlap(const std::vector<PublishedRoute>& routes,
                                   const PublishedPort& port) {
  const auto found = std::ranges::find_if(
      routes, [&](const PublishedRoute& one) { return ports_overlap(one.port, port); });
  return found == routes.end() ? nullptr : &*found;
}

bool has_listener_at(const std::set<std::string>& places, const PublishedPort& port) {
  const std::string suffix = ":" + std::to_string(port.port);
  return std::ranges::any_of(places, [&](const std::string& one) { return one.ends_with(suffix); });
}

}  // namespace

PortForwarder::PortForwarder(const std::string& directory, std::string table,
                             std::vector<PublishedPort> ingress_ports, Logger logger)
    : directory_(directory),
      table_(std::move(table)),
      ingress_ports_(std::move(ingress_ports)),
      logger_(std::move(logger)),
      is_root_(::geteuid() == 0),
      haproxy_(directory),
      listening_(haproxy_.places()) {}

std::vector<std::string> PortForwarder::apply(const std::vector<PublishedRoute>& routes) {
  if (!haproxy_.is_running()) listening_.clear();
  close_others(routes);
  const std::vector<PublishedRoute> held = std::exchange(open_, {});
  // Without root, the virtual addresses of services have listeners on the same ports.
  const auto addresses =
      is_root_ ? std::vector<std::string>{any_ipv4} : rootless_listen_addresses();
  std::optional<std::set<std::string>> mapped;
  std::vector<std::string> problems;
  std::vector<Listener> listeners;
  for (const PublishedRoute& route : routes) {
    const PublishedPort& port = route.port;
    std::string& problem = problems.emplace_back();
    if (!port.address.empty() && why_not_free(port.address, 0) != 0) continue;
    const PublishedRoute* owner = find_overlap(held, port);
    if (owner == nullptr) owner = find_overlap(open_, port);
    if (owner == nullptr && is_root_ && !mapped) mapped = ports_mapped_by_cni();
    if (std::ranges::any_of(ingress_ports_,
                            [&](const auto& one) { return ports_overlap(one, port); })) {
      problem = "it is reserved for the ingress of this node";
    } else if (owner != nullptr && owner->service != route.service) {
      problem = owner->service + " publishes it already";
    } else if (owner == nullptr && mapped &&
               mapped->contains(std::to_string(port.port) + "/" + port.protocol)) {
      problem = "it is mapped to another task";
    } else {
      problem = port.protocol == "udp" ? open_udp(route) : open_tcp(route, addresses, listeners);
    }
    if (problem.empty()) open_.push_back(route);
  }
  const std::set<std::string> before = listening_;
  if (const auto done = tell_haproxy(listeners); !done) {
    for (std::size_t i = 0; i < routes.size(); ++i) {
      const PublishedPort& port = routes[i].port;
      const bool is_open = !listening_.empty() && find_overlap(held, port) != nullptr;
      if (is_open || port.protocol != "tcp" || std::erase(open_, routes[i]) == 0) continue;
      problems[i] = done.error().context;
    }
  }
  // A port that moves from one address to all can be tested only after HAProxy has released it.
  for (std::size_t i = 0; i < routes.size(); ++i) {
    const PublishedPort& port = routes[i].port;
    if (!problems[i].empty() && has_listener_at(before, port) && !has_listener_at(listening_, port))
      return apply(routes);
  }
  if (is_root_) tell_kernel();
  return problems;
}

bool PortForwarder::is_stale(const Flow& flow) const {
  return is_stale_published_flow(flow, open_) || is_stale_published_flow(flow, closed_);
}

void PortForwarder::close_others(const std::vector<PublishedRoute>& routes) {
  std::erase_if(open_, [&](const PublishedRoute& last) {
    const bool stays = std::ranges::any_of(routes, [&](const PublishedRoute& next) {
      return ports_overlap(last.port, next.port) && last.port.address == next.port.address &&
             last.service == next.service;
    });
    if (stays) return false;
    if (last.port.protocol == "udp") {
      relay_->close(socket_of(last.port));
      closed_.push_back({.port = last.port});
    }
    return true;
  });
  std::erase_if(closed_, [&](const PublishedRoute& one) {
    return find_overlap(routes, one.port) != nullptr;
  });
}

std::string PortForwarder::open_tcp(const PublishedRoute& route,
                                    const std::vector<std::string>& addresses,
                                    std::vector<Listener>& listeners) const {
  const PublishedPort& port = route.port;
  const std::string suffix = ":" + std::to_string(port.port);
  const std::size_t before = listeners.size();
  const auto listen_at = [&](const std::string& address) {
    listeners.push_back(
        {.address = address,
         .port = port.port,
         .route = {.service = address, .port = port.port, .targets = route.targets}});
  };
  for (const std::string& address : port.address.empty() ? addresses : std::vector{port.address}) {
    // No other program can listen where HAProxy does.
    const bool is_own =
        listening_.contains(address + suffix) || listening_.contains(any_ipv4 + suffix);
    if (const int error = is_own ? 0 : why_not_free(address, port.port)) {
      listeners.resize(before);
      return listen_problem(error, port.port);
    }
    listen_at(address);
  }
  // "localhost" often resolves to this address first. The port works without it, too.
  if (port.address.empty() &&
      (listening_.contains(loopback_ipv6 + suffix) || why_not_free(loopback_ipv6, port.port) == 0))
    listen_at(loopback_ipv6);
  return {};
}

std::string PortForwarder::open_udp(const PublishedRoute& route) {
  if (!relay_) relay_ = std::make_unique<UdpRelay>();
  const auto opened = relay_->open(socket_of(route.port), route.targets);
  if (opened) return {};
  return opened.error().code == Errc::address_in_use ? listen_problem(EADDRINUSE, route.port.port)
                                                     : opened.error().context;
}

Result<void> PortForwarder::tell_haproxy(const std::vector<Listener>& listeners) {
  if (listeners.empty()) {
    if (!std::exchange(listening_, {}).empty()) haproxy_.stop();
    return {};
  }
  if (listeners.size() == listening_.size()) {
    const auto commands = plan_.change(listeners);
    if (commands && haproxy_.command(*commands)) return {};
  }
  const std::string id = "ports-" + std::to_string(system_random());
  auto done = haproxy_.configure(plan_.configure(listeners, {.is_root = is_root_, .id = id}), id);
  if (done) {
    listening_ = haproxy_.places();
  } else {
    plan_ = {};
  }
  return done;
}

void PortForwarder::tell_kernel() {
  const std::string rules = published_port_rules(table_, open_);
  if (rules.empty()) return remove_packet_table(directory_, table_);
  if (std::exchange(rules_, rules) == rules && has_packet_table(table_)) return;
  const auto done = change_packet_rules(directory_, rules);
  if (done) return;
  rules_.clear();
  remove_packet_table(directory_, table_);
  if (std::exchange(has_warned_, true)) return;
  logger_.warning("a proxy carries all clients of published ports", "why", done.error().context);
}

}  // namespace cluster::proxy
