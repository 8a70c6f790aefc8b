// The table of ingress routes (cluster/client/listings.hpp).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "api/lists/tables.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {
namespace {

std::string route_status(const IngressRouteInfo& route) {
  if (!route.problem.empty()) return "not served: " + route.problem;
  if (route.ready == 0) return "no ready instance";
  if (!route.certificate_problem.empty()) return route.certificate_problem;
  return route.shared_by.empty() ? "ready"
                                 : fmt::format("shared with {}", fmt::join(route.shared_by, ", "));
}

const FieldTable<IngressRouteInfo>& ingress_route_table() {
  using Row = IngressRouteInfo;
  static const auto& table = *new FieldTable<Row>{
      {"route", [](const Row& row) { return route_text(row); }, "ROUTE"},
      {"service", &Row::service, "SERVICE"},
      {"owner", &Row::owner, "OWNER"},
      {"group_names", [](const Row& row) { return joined(row.groups); }, "GROUPS"},
      {"ready", &Row::ready, "READY"},
      {"status", route_status, "STATUS"},
      {"host", &Row::host},
      {"path", &Row::path},
      {"tcp", &Row::tcp},
      {"port", &Row::port},
      {"protocol", &Row::protocol},
      {"share_with", &Row::share_with},
      {"weight", &Row::weight},
      {"shared_by", &Row::shared_by},
      {"needs_password", &Row::needs_password},
      {"allow_addresses", &Row::allow_addresses},
      {"groups", &Row::groups},
      {"problem", &Row::problem},
      {"certificate_problem", &Row::certificate_problem}};
  return table;
}

}  // namespace

}  // namespace cluster::operators

namespace cluster {

Listing list_of(const std::vector<IngressRouteInfo>& routes) {
  return operators::ingress_route_table().list(routes);
}

}  // namespace cluster
