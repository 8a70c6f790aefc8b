#include "client/lookups/ingress_routes.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "api/lists/reach.hpp"
#include "api/model/route_owners.hpp"
#include "api/wire/service_messages.hpp"
#include "base/text/lower_case.hpp"
#include "client/lookups/instance_parts.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

void find_shared_routes(std::vector<IngressRouteInfo>& routes) {
  std::map<std::string, std::vector<IngressRouteInfo*>> by_address;
  for (IngressRouteInfo& route : routes) {
    if (route.tcp == 0 && route.problem.empty())
      by_address[route.host + route_prefix(route.path)].push_back(&route);
  }
  for (const auto& [address, sharing] : by_address) {
    for (IngressRouteInfo* route : sharing) {
      for (const IngressRouteInfo* other : sharing) {
        const bool meets =
            std::ranges::find_first_of(route->groups, other->groups) != route->groups.end();
        if (meets && other->service != route->service) route->shared_by.push_back(other->service);
      }
    }
  }
}

std::vector<IngressRouteInfo> route_infos(const wire::InstanceRows& response) {
  std::vector<IngressRouteInfo> routes;
  for (const wire::ExposedService& one : response.exposed) {
    const ExposeSettings& route = one.expose;
    for (const std::string& host :
         route.hosts.empty() ? std::vector<std::string>(1) : route.hosts) {
      routes.push_back(
          {.service = one.service,
           .host = lower_case(host),
           .path = route.tcp == 0 ? route.path : "",
           .tcp = route.tcp,
           .port = route.port,
           .protocol = route.protocol,
           .groups = ingress_groups(route.groups),
           .owner = one.owner,
           .share_with = route.share_with,
           .weight = route.weight,
           .needs_password = !route.auth.empty(),
           .allow_addresses = route.allow_addresses,
           .ready = static_cast<std::uint32_t>(one.targets.size()),
           .problem =
               one.problem.empty() ? problem_of_ingresses(route, response.ingresses) : one.problem,
           .certificate_problem = one.failed_orders.contains(lower_case(host))
                                      ? "ordering its certificate fails; see `cluster doctor`"
                                      : ""});
    }
  }
  std::ranges::sort(routes, {}, [](const IngressRouteInfo& route) {
    return std::tie(route.tcp, route.host, route.path, route.service);
  });
  find_shared_routes(routes);
  return routes;
}

std::set<std::string> routed_addresses(std::vector<ExposeSettings> routes) {
  std::set<std::string> addresses;
  for (ExposeSettings& route : routes) {
    route.path = route_prefix(route.path);
    for (std::string& host : route.hosts) host = lower_case(host);
    for (const std::string& place : operators::outside_places(route)) {
      for (const std::string& group : ingress_groups(route.groups))
        addresses.insert(group == "default" ? place : place + " of the ingress group " + group);
    }
  }
  return addresses;
}

}  // namespace

std::string problem_of_ingresses(const ExposeSettings& route,
                                 const std::vector<wire::IngressReport>& ingresses) {
  std::string problem;
  for (const wire::IngressReport& ingress : ingresses) {
    if (!have_common_group(route.groups, ingress.groups)) continue;
    const auto closed = ingress.closed_ports.find(std::to_string(route.tcp));
    if (ingress.problem.empty() && closed == ingress.closed_ports.end()) return {};
    if (!problem.empty() && ingress.is_silent) continue;  // The others know more.
    problem = "the ingress " + ingress.name +
              (ingress.problem.empty() ? " does not open the port: " + closed->second
                                       : " is down: " + ingress.problem);
  }
  return for_terminal(std::move(problem));
}

std::vector<std::string> dropped_route_warnings(const ServiceRecord& service,
                                                const ServiceSettings& next) {
  const std::set<std::string> kept = routed_addresses(ingress_routes(next));
  std::vector<std::string> warnings;
  for (const std::string& address : routed_addresses(ingress_routes(service))) {
    if (kept.contains(address)) continue;
    warnings.push_back("this deployment removes the route " + for_terminal(address) +
                       "; to keep it, declare it (job files: [expose]; Compose: x-cluster.expose; "
                       "Swarm: labels cluster.expose.*)");
  }
  return warnings;
}

Op<std::vector<IngressRouteInfo>> list_ingress_routes(Call call, std::string service) {
  // Each part compares the claims of all routes again, and most tasks have no route.
  constexpr std::uint32_t tasks_per_part = 5000;
  const auto parts = co_await count_instance_parts(call, tasks_per_part);
  if (!parts) co_return parts.error();
  wire::GetInstances request{.exposed = true, .routes = true, .parts = *parts};
  auto response = co_await call.ask<wire::InstanceRows>(request);
  if (!response) co_return response.error();
  while (++request.part < request.parts) {
    auto more = co_await call.ask<wire::InstanceRows>(request);
    if (!more) co_return more.error();
    std::ranges::move(more->exposed, std::back_inserter(response->exposed));
  }
  std::vector<IngressRouteInfo> routes = route_infos(*response);
  std::erase_if(routes, [&](const IngressRouteInfo& route) {
    return service.empty() ? !call.shows(route.service) : route.service != service;
  });
  co_return routes;
}

}  // namespace cluster::calls
