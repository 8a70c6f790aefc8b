#include "proxy/routes.hpp"

#include <algorithm>
#include <cctype>
#include <climits>

#include "base/text/lower_case.hpp"
#include "proxy/ipv4.hpp"

namespace cluster::proxy {
namespace {

constexpr std::size_t name_size_max = 253;  // No host has a longer name.

bool is_host_name(const std::string& name) {
  return !name.empty() && name.size() <= name_size_max && name != "localhost" &&
         std::ranges::all_of(name, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
         });
}

// Instances with a smaller number are nearer.
int distance_to(const wire::InstanceRow& row, const Vantage& vantage) {
  if (!row.is_near) return 0;
  if (vantage.is_here && vantage.is_here(row.address)) return 0;
  if (!row.rack.empty() && row.rack == vantage.rack && row.zone == vantage.zone) return 1;
  return !row.zone.empty() && row.zone == vantage.zone ? 2 : 3;
}

// An instance of a route.
struct Instance {
  int distance = 0;
  Target target{};
  std::optional<Target> direct{};
};

void add_instances(Route& route, const std::vector<Instance>& instances) {
  int nearest = INT_MAX;
  for (const Instance& one : instances) nearest = std::min(nearest, one.distance);
  bool is_direct = true;
  for (const Instance& one : instances) {
    if (one.distance != nearest) continue;
    route.targets.push_back(one.target);
    if (one.direct) route.direct.push_back(*one.direct);
    is_direct = is_direct && one.direct;
  }
  if (!is_direct) route.direct.clear();
  std::ranges::sort(route.targets);
  std::ranges::sort(route.direct);
  // Two ports of a machine may lead to the same one in the instance's own network.
  const auto repeated = std::ranges::unique(route.direct);
  route.direct.erase(repeated.begin(), repeated.end());
}

// Returns the routes of a name. The rows are those of its service, or have it as their own name.
std::vector<Route> routes_of(const std::string& name, bool is_service,
                             const std::vector<const wire::InstanceRow*>& rows,
                             const Vantage& vantage) {
  std::map<std::pair<std::uint16_t, bool>, std::vector<Instance>> ports;
  for (const wire::InstanceRow* row : rows) {
    for (const wire::InstancePort& port : row->ports) {
      const bool is_udp = port.protocol == "udp" && vantage.direct_of;
      if (port.service_port == 0 || (port.protocol != "tcp" && !is_udp)) continue;
      std::vector<Instance>& found = ports[{port.service_port, is_udp}];
      // Members of a database find each other before they are ready.
      if ((is_service && !row->is_ready) || !is_address(row->address)) continue;
      if (!row->allow_from.empty() && !vantage.is_vouched) continue;
      found.push_back({.distance = distance_to(*row, vantage),
                       .target = {.address = row->address, .port = port.port},
                       .direct = vantage.direct_of ? vantage.direct_of(*row, port) : std::nullopt});
    }
  }
  std::vector<Route> routes;
  for (const auto& [port, found] : ports) {
    routes.push_back({.service = name, .port = port.first, .is_udp = port.second});
    add_instances(routes.back(), found);
  }
  return routes;
}

}  // namespace

void RouteTable::add(const std::string& name, const wire::InstanceRow& row,
                     std::set<std::string>& touched) {
  if (!is_host_name(name)) return;
  const std::string& group = wire::group_of(row);
  std::string key = lower_case(name);
  instances_[key][group].push_back(row);
  names_of_[group].insert(key);
  touched.insert(std::move(key));
}

void RouteTable::drop(const std::string& group, std::set<std::string>& touched) {
  const auto known = names_of_.find(group);
  if (known == names_of_.end()) return;
  for (const std::string& name : known->second) instances_[name].erase(group);
  touched.merge(known->second);
  names_of_.erase(known);
}

bool RouteTable::make(const std::string& name) {
  // Names of hosts have no case, so only one service can have this one. An instance has it only if
  // no service does.
  std::vector<const wire::InstanceRow*> rows;
  std::string owner;
  bool is_service = false;
  const Groups& groups = instances_[name];
  for (const bool is_wanted : {true, false}) {
    for (const auto& [group, instances] : groups) {
      for (const wire::InstanceRow& row : instances) {
        if ((lower_case(row.service) == name) != is_wanted) continue;
        if (rows.empty()) owner = row.service;
        if (row.service == owner) rows.push_back(&row);
      }
    }
    is_service = is_wanted;
    if (!rows.empty()) break;
  }
  const auto known = services_.find(name);
  std::vector<Route> routes;
  if (!rows.empty()) {
    routes = routes_of(is_service ? owner : rows.front()->own_name(), is_service, rows, vantage_);
  }
  if (groups.empty()) instances_.erase(name);
  if (routes.empty()) return known != services_.end() && services_.erase(name) > 0;
  if (known != services_.end() && known->second == routes) return false;
  services_[name] = std::move(routes);
  return true;
}

std::set<std::string> RouteTable::update(const wire::InstanceRows& instances) {
  std::set<std::string> touched;
  if (instances.is_change) {
    for (const std::string& group : instances.changed) drop(group, touched);
  } else {
    while (!names_of_.empty()) drop(std::string(names_of_.begin()->first), touched);
  }
  for (const wire::InstanceRow& row : instances.rows) {
    add(row.service, row, touched);
    if (row.index) add(row.own_name(), row, touched);
  }
  std::erase_if(touched, [this](const std::string& name) { return !make(name); });
  return touched;
}

}  // namespace cluster::proxy
