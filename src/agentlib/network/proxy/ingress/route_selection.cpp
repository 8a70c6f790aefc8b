#include "agentlib/network/proxy/ingress/route_selection.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "agentlib/network/proxy/ipv4.hpp"
#include "api/model/password_cost.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::proxy {
namespace {

std::string problem_of_tcp_route(const IngressService& route, const IngressPlaces& places,
                                 std::map<std::uint16_t, std::string>& owners) {
  const std::uint16_t port = route.expose.tcp;
  const std::string place = "expose.tcp is " + std::to_string(port) + ", ";
  if (port < places.tcp_first || port > places.tcp_last) {
    return place + "and this ingress allows " + std::to_string(places.tcp_first) + "-" +
           std::to_string(places.tcp_last) + " (--tcp)";
  }
  if (std::ranges::count(fixed_listeners(places), port, &Endpoint::port) > 0)
    return place + "where this ingress takes HTTP";
  const auto [owner, is_new] = owners.emplace(port, route.name);
  return is_new ? "" : place + "which belongs to service " + owner->second;
}

// A stored route may have expensive hashes. The route's other users can still log in.
bool drop_expensive_users(ExposeSettings& route) {
  const auto is_expensive = [](const auto& user) { return !password_cost(user.second); };
  return !std::ranges::all_of(route.auth, is_expensive) &&
         std::erase_if(route.auth, is_expensive) > 0;
}

IngressService route_with_targets(const wire::ExposedService& one) {
  std::vector<Target> targets;
  for (const wire::RouteTarget& target : one.targets)
    targets.push_back({.address = target.address, .port = target.port});
  std::erase_if(targets, [](const Target& target) { return !is_address(target.address); });
  std::ranges::sort(targets);
  return {.name = one.service,
          .expose = one.expose,
          .targets = std::move(targets),
          .index = one.index,
          .owner = one.owner,
          .is_fenced = one.is_fenced};
}

}  // namespace

std::vector<Endpoint> fixed_listeners(const IngressPlaces& places) {
  std::vector<Endpoint> listeners{places.http};
  if (places.https) listeners.push_back(*places.https);
  if (places.metrics) listeners.push_back(*places.metrics);
  return listeners;
}

IngressServices choose_services(const wire::InstanceRows& instances, const IngressPlaces& places) {
  IngressServices result;
  const auto refuse = [&](const std::string& service, const std::string& why) {
    std::string& all = result.refused[service];
    all += (all.empty() ? "" : "; ") + why;
  };
  std::map<std::uint16_t, std::string> owners;  // Names the service of each TCP port.
  std::set<std::string> present;
  for (const wire::ExposedService& one : instances.exposed) {
    const bool is_in_group = have_common_group(one.expose.groups, places.groups);
    // An ingress may be older than the master that has accepted the settings.
    std::string problem = rules::is_scoped_id(one.service) ? one.problem : "its name is invalid";
    if (problem.empty())
      problem = problem_of(ExposeSettings{.hosts = one.expose.hosts, .path = one.expose.path});
    if (!problem.empty()) {
      if (is_in_group) refuse(one.service, problem);
      continue;
    }
    IngressService route = route_with_targets(one);
    if (is_in_group) {
      present.insert(route.name);
      if (drop_expensive_users(route.expose)) refuse(route.name, problem_of(one.expose));
      problem = problem_of(route.expose);
      if (problem.empty() && route.expose.tcp != 0) {
        problem = problem_of_tcp_route(route, places, owners);
        if (!owners.contains(route.expose.tcp))
          result.closed_ports[std::to_string(route.expose.tcp)] = problem;
      }
      if (!problem.empty()) refuse(route.name, problem);
    }
    if (!is_in_group || !problem.empty())
      route.state = is_in_group ? RouteState::broken : RouteState::hidden;
    result.published.push_back(std::move(route));
  }
  std::erase_if(result.published,
                [&](const IngressService& route) { return !present.contains(route.name); });
  return result;
}

}  // namespace cluster::proxy
