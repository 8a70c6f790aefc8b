#include "client/doctor/ingress_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "api/wire/service_messages.hpp"
#include "client/lookups/ingress_routes.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// An ingress may have been stopped on purpose, so it matters only if a route depends on it.
bool is_missed(const wire::IngressReport& ingress, const wire::InstanceRows& routes) {
  return std::ranges::any_of(routes.exposed, [&](const wire::ExposedService& route) {
    return have_common_group(route.expose.groups, ingress.groups) &&
           !problem_of_ingresses(route.expose, routes.ingresses).empty();
  });
}

bool has_tcp_route(const wire::InstanceRows& routes, const std::string& port) {
  return std::ranges::any_of(routes.exposed, [&](const wire::ExposedService& route) {
    return std::to_string(route.expose.tcp) == port;
  });
}

std::vector<Finding> findings_of_ingresses(const wire::InstanceRows& routes) {
  std::vector<Finding> findings;
  for (const wire::IngressReport& ingress : routes.ingresses) {
    const std::string name = for_terminal(ingress.name);
    if (!ingress.problem.empty()) {
      const bool may_be_retired = ingress.is_silent && !is_missed(ingress, routes);
      findings.push_back(
          {.severity = may_be_retired ? FindingSeverity::advice : FindingSeverity::broken,
           .what = fmt::format("The ingress {} is down: {}.", name, for_terminal(ingress.problem)),
           .todo = {ingress.is_silent ? "Start it again, unless it was stopped on purpose."
                                      : "Remove the cause on its machine; it keeps trying."}});
      continue;
    }
    for (const auto& [port, why] : ingress.closed_ports) {
      if (!has_tcp_route(routes, port))
        continue;  // It belongs to a team that the caller cannot see.
      findings.push_back({.severity = FindingSeverity::broken,
                          .what = fmt::format("The ingress {} does not open port {}: {}.", name,
                                              for_terminal(port), for_terminal(why)),
                          .todo = {"Free the port, or choose another one in `expose.tcp`. `cluster "
                                   "routes` names the service."}});
    }
  }
  return findings;
}

}  // namespace

Op<std::vector<Finding>> check_ingresses(Call call) {
  const wire::GetInstances request{.exposed = true, .routes = true};
  const auto routes = co_await call.ask<wire::InstanceRows>(request);
  if (!routes) co_return routes.error();
  co_return findings_of_ingresses(*routes);
}

}  // namespace cluster::calls
