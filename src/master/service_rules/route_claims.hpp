// Applies the ownership of hosts and ports (api/model/route_owners.hpp) to stored services. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/model/route_owners.hpp"
#include "base/reasons/statement.hpp"
#include "master/service_rules/changes.hpp"

namespace cluster::services {

struct RoutedService {
  const ServiceRecord& record;  // Valid until its document changes.
  std::string owner;
};
// Returns the services that have a route in some version, by name.
std::vector<RoutedService> routed_services(const ClusterState&);
// A service claims what its serving version needs, and what the one that is being deployed needs.
std::vector<RouteClaim> route_claims(const std::vector<RoutedService>&);

// Says which alias or published port of a job without a service has another owner, if any.
reasons::Statement problem_of_job_claims(const ClusterState&, const JobSpec&);

// Records the new claims of a changed service, or fails with `already_exists` if one of them, or a
// published port, has another owner. `known` is null for a new service.
Result<ChangedService> claim_routes(const ClusterState&, const ServiceRecord* known,
                                    Result<ChangedService>, WallTime now);

}  // namespace cluster::services
