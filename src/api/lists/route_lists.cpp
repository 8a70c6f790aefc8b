// The table of ingress routes (cluster/client/listings.hpp).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/field_json.hpp"
#include "cluster/client/listings.hpp"

namespace cluster {
namespace {

Cell route_names_cell(const std::vector<std::string>& names) {
  return Cell::structure(printed(fields::json_of(names)));
}

std::string route_status(const IngressRouteInfo& route) {
  if (!route.problem.empty()) return "not served: " + route.problem;
  if (route.ready == 0) return "no ready instance";
  return route.shared_by.empty() ? "ready"
                                 : fmt::format("shared with {}", fmt::join(route.shared_by, ", "));
}

}  // namespace

std::string route_text(const IngressRouteInfo& route) {
  return route.tcp == 0 ? route.host + route.path : "port " + std::to_string(route.tcp);
}

Listing list_of(const std::vector<IngressRouteInfo>& routes) {
  Listing list({{"route", "ROUTE"},
                {"service", "SERVICE"},
                {"owner", "OWNER"},
                {"group_names", "GROUPS"},
                {"ready", "READY"},
                {"status", "STATUS"},
                {"host", ""},
                {"path", ""},
                {"tcp", ""},
                {"port", ""},
                {"protocol", ""},
                {"share_with", ""},
                {"weight", ""},
                {"shared_by", ""},
                {"needs_password", ""},
                {"allow_addresses", ""},
                {"groups", ""},
                {"problem", ""}});
  for (const IngressRouteInfo& route : routes) {
    list.add({route_text(route), route.service, route.owner,
              fmt::to_string(fmt::join(route.groups, ",")), Cell::number(route.ready),
              route_status(route), route.host, route.path, Cell::number(route.tcp), route.port,
              std::string(word_of(route.protocol)), route_names_cell(route.share_with),
              Cell::number(route.weight), route_names_cell(route.shared_by),
              Cell::truth(route.needs_password), route_names_cell(route.allow_addresses),
              route_names_cell(route.groups), route.problem});
  }
  return list;
}

}  // namespace cluster
