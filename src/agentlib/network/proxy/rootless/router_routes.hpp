// The routes of services as the tasks behind a rootless router see them: instances behind the same
// router have their own addresses, and all others are left to the machine's HAProxy. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

class RouterRoutes {
 public:
  RouterRoutes();

  // `agents` share the router. Returns the names whose routes differ.
  std::set<std::string> update(const wire::InstanceRows&, std::set<std::string> agents);

  const RouteTable& table() const { return table_; }
  // True if instances of these agents were started without an address, as by an earlier version.
  bool has_unconnected_instances() const { return !unconnected_.empty(); }

 private:
  wire::InstanceRow as_seen(wire::InstanceRow);

  std::map<std::string, wire::NetworkRow> projects_;
  std::set<std::string> agents_;
  std::map<std::string, std::vector<wire::InstanceRow>> groups_;  // As the masters have sent them.
  std::set<std::string> unconnected_;                             // Groups.
  RouteTable table_;
};

}  // namespace cluster::proxy
