// Reads the ingress routes of Compose files and of Swarm services. They have the keys of `[expose]`
// in job files, but `port` may be a number, and any value may be a text, as in labels and after
// interpolation.
#pragma once

#include <string>

#include "adapters/json/object_reader.hpp"
#include "cluster/service_settings.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::marathon {

using namespace json;

// Adds routes to `service`, and their ports to `network`. An invalid route is a fatal finding, and
// is not added.
struct DeclaredRoutes {
  ServiceSettings& service;
  NetworkSettings& network;
  Findings& findings;

  void read(const Json& route_or_list, const std::string& place) const;
  // Reads "cluster.expose.KEY", and "cluster.expose.NAME.KEY" for further routes. Returns true if
  // there are any.
  bool read_labels(const Json& labels, const std::string& place) const;
};

// Reads the field "Labels" of Docker's API, and warns if it declares routes.
void read_container_labels(ObjectReader& container);

}  // namespace cluster::marathon
