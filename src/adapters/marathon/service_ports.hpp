// Assigns the service ports of apps. Pure.
#pragma once

#include <cstdint>
#include <set>

#include "adapters/marathon/reading.hpp"

namespace cluster::marathon {

// Gives each port of an app a service port, by which load balancers offer it. An app keeps those
// that it has. `taken` are those of all apps, also of others that the same request changes.
void assign_service_ports(const App* current, std::set<std::uint32_t>& taken, Json& definition);
// Returns the service ports of other projects' apps, because one load balancer may serve all.
std::set<std::uint32_t> service_ports_elsewhere(const Reading&);
// Returns which service ports of an app no user has chosen.
std::set<std::uint32_t> assigned_ports_of(const App* current);

}  // namespace cluster::marathon
