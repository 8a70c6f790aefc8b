#include "agentlib/network/proxy/service_plan.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::proxy {

ServicePlan::ServicePlan(const RouteTable& routes, AddressBook& book, DataPath path,
                         ListenProblem listen_problem)
    : routes_(routes), book_(book), path_(path), listen_problem_(std::move(listen_problem)) {
  CLUSTER_CHECK(path != DataPath::kernel || !book.block().is_loopback(),
                "packets for loopback addresses never leave the machine");
  for (const auto& [name, ports] : routes.services()) pending_.insert(name);
}

ServiceChanges ServicePlan::update(std::set<std::string> names) {
  names.merge(std::exchange(pending_, {}));
  is_full_ = false;
  ServiceChanges changes;
  for (const std::string& name : names) update_name(name, changes);
  return changes;
}

std::vector<Listener> ServicePlan::listeners() const {
  std::vector<Listener> all;
  for (const auto& [key, listener] : proxied_) all.push_back(listener);
  return all;
}

void ServicePlan::update_name(const std::string& name, ServiceChanges& changes) {
  if (const auto address = in_kernel_.extract(name)) changes.kernel.try_emplace(address.mapped());
  std::vector<Listener> last;
  for (auto one = proxied_.lower_bound({name, 0});
       one != proxied_.end() && one->first.first == name; one = proxied_.erase(one)) {
    last.push_back(std::move(one->second));
  }
  for (const Listener& listener : listeners_of(name, changes)) {
    const Route& route = listener.route;
    const bool is_wanted = needs_haproxy(route);
    const std::string problem = is_wanted ? listen_problem_(listener) : "";
    const bool is_proxied = is_wanted && problem.empty();
    if (!problem.empty()) refuse(route, problem, changes);
    if (is_proxied) {
      proxied_[{name, route.port}] = listener;
      changes.listeners.push_back(listener);
    }
    // HAProxy keeps the targets of a port that the kernel takes over, because clients arrive there
    // until the kernel knows it.
    std::erase_if(
        last, [&](const Listener& one) { return problem.empty() && one.route.port == route.port; });
    if (!uses_nftables()) continue;
    const std::uint32_t address = in_kernel_[name] = *parse_ipv4(listener.address);
    changes.kernel[address].push_back(
        {.port = route.port,
         .is_udp = route.is_udp,
         .targets = route.direct,
         .proxy_port = is_proxied ? listener.port : std::uint16_t{0}});
  }
  for (Listener& listener : last) {
    listener.route.targets.clear();
    changes.listeners.push_back(std::move(listener));
  }
}

std::vector<Listener> ServicePlan::listeners_of(const std::string& name, ServiceChanges& changes) {
  const auto known = routes_.services().find(name);
  if (known == routes_.services().end()) return {};
  std::vector<Listener> listeners;
  std::uint16_t next = 65001;  // No program uses these ports by itself.
  for (const Route& route : known->second) {
    if (!uses_nftables() && route.is_udp) {
      refuse(route,
             "only the kernel leads to ports of UDP such as " + std::to_string(route.port) +
                 ", and here HAProxy leads connections",
             changes);
      continue;
    }
    const auto address = address_of(route.service, changes);
    if (!address) return {};
    const bool keeps_port =
        path_ == DataPath::haproxy || path_ == DataPath::router || route.port == all_ports;
    listeners.push_back(
        {.address = ipv4_text(*address), .port = keeps_port ? route.port : next++, .route = route});
  }
  return listeners;
}

std::optional<std::uint32_t> ServicePlan::address_of(const std::string& service,
                                                     ServiceChanges& changes) {
  if (const auto known = book_.find(service)) return known;
  auto address = is_full_ ? std::nullopt : book_.assign(service);
  if (!address && !is_full_) {
    std::set<std::string> services;
    for (const auto& [name, routes] : routes_.services()) services.insert(routes.front().service);
    book_.keep_only(services);
    address = book_.assign(service);
    is_full_ = !address;
  }
  if (address) {
    changes.has_new_addresses = true;
  } else {
    pending_.insert(lower_case(service));
    changes.problems.push_back({"a service has no address on this machine", service,
                                "all of " + book_.block().text() + " are taken"});
  }
  return address;
}

// Tasks with a network of their own cannot reach 127.0.0.1 of the machine, but HAProxy can.
bool ServicePlan::needs_haproxy(const Route& route) const {
  if (route.port == all_ports) return false;
  if (!uses_nftables()) return true;
  return !route.is_udp && !route.targets.empty() &&
         (route.direct.empty() || std::ranges::any_of(route.direct, [](const Target& target) {
            return target.address.starts_with("127.");
          }));
}

void ServicePlan::refuse(const Route& route, std::string why, ServiceChanges& changes) {
  pending_.insert(lower_case(route.service));
  changes.problems.push_back({"a service does not work on this machine",
                              route.service + ":" + std::to_string(route.port), std::move(why)});
}

}  // namespace cluster::proxy
