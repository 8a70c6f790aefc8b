// The records with which a `Client` (cluster/client.hpp) lists ingress routes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/service_settings.hpp"

namespace cluster {

// One host and path, or one TCP port, at which ingresses publish a service.
struct IngressRouteInfo {
  std::string service{};
  std::string host{};     // Empty: any host.
  std::string path{};     // Empty for a TCP route.
  std::uint16_t tcp = 0;  // The port of the ingress. 0: it is an HTTP route.
  std::string port{};     // The name of the service's port. Empty: its first one.
  IngressProtocol protocol = IngressProtocol::http;
  std::vector<std::string> groups{};  // The ingresses of these groups serve it.
  std::string owner{};                // The owner of the service: "role:web" or "project:shop".
  std::vector<std::string> share_with{};
  std::uint32_t weight = 100;
  // The other services that get requests for this host and path, if the caller may see them.
  std::vector<std::string> shared_by{};
  bool needs_password = false;
  std::vector<std::string> allow_addresses{};  // Empty: clients may have any address.
  std::uint32_t ready = 0;                     // The number of instances that get requests.
  std::string problem{};                       // Why the route is not served. Empty: it is.
  std::string certificate_problem{};  // Not empty: ACME fails to issue or renew its certificate.
  CLUSTER_FIELDS(service, host, path, tcp, port, protocol, groups, owner, share_with, weight,
                 shared_by, needs_password, allow_addresses, ready, problem, certificate_problem)
};

struct IngressRoutesOptions {
  std::string service{};  // Default: all services.
  CLUSTER_FIELDS(service)
};

}  // namespace cluster
