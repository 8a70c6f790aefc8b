#include "agentlib/network/proxy/rootless/router_routes.hpp"

#include <optional>
#include <utility>

#include "agentlib/network/proxy/ipv4.hpp"

namespace cluster::proxy {
namespace {

std::optional<Target> place_behind_router(const wire::InstanceRow& row,
                                          const wire::InstancePort& port) {
  if (row.local_address.empty()) return {};
  return Target{.address = row.address, .port = port.port};
}

}  // namespace

RouterRoutes::RouterRoutes() : table_({.direct_of = place_behind_router, .is_vouched = false}) {}

std::set<std::string> RouterRoutes::update(const wire::InstanceRows& instances,
                                           std::set<std::string> agents) {
  if (!instances.is_change) {
    groups_.clear();
    projects_.clear();
  }
  for (const wire::NetworkRow& row : instances.network) {
    if (!row.project.empty()) projects_[row.project] = row;
  }
  for (const std::string& group : instances.changed) {
    groups_.erase(group);
    unconnected_.erase(group);
  }
  for (const wire::InstanceRow& row : instances.rows) groups_[wire::group_of(row)].push_back(row);

  wire::InstanceRows seen;
  seen.is_change = instances.is_change && agents == agents_;
  agents_ = std::move(agents);
  if (agents_.empty()) return {};
  if (seen.is_change) {
    seen.changed = instances.changed;
    for (const wire::NetworkRow& row : instances.network) {
      if (!row.project.empty()) seen.network.push_back(row);
    }
    for (const wire::InstanceRow& row : instances.rows) seen.rows.push_back(as_seen(row));
  } else {
    unconnected_.clear();
    for (const auto& [name, row] : projects_) seen.network.push_back(row);
    for (const auto& [group, rows] : groups_) {
      for (const wire::InstanceRow& row : rows) seen.rows.push_back(as_seen(row));
    }
  }
  return table_.update(seen);
}

wire::InstanceRow RouterRoutes::as_seen(wire::InstanceRow row) {
  row.is_near = false;  // Instances behind the router are preferred anyway.
  if (agents_.contains(row.agent) && parse_ipv4(row.local_address)) {
    row.machine = row.address = row.local_address;
    for (wire::InstancePort& port : row.ports) {
      if (port.own_port != 0) port.port = port.own_port;
    }
    return row;
  }
  if (agents_.contains(row.agent) && row.network == "cluster")
    unconnected_.insert(wire::group_of(row));
  row.local_address.clear();
  return row;
}

}  // namespace cluster::proxy
