// Copies the ACME certificates of a project's hosts, so that the target's ingress serves HTTPS
// before their names lead to it. Each cluster keeps its own account.
#pragma once

#include <vector>

#include "api/rules/workloads.hpp"
#include "client/migration/coordinator.hpp"

namespace cluster::calls {

// Returns lines for the user, which are warnings if the user may not copy certificates. With
// `is_plan`, it changes nothing.
Result<std::vector<MigrationEvent>> copy_certificates(MigrationSite& source, MigrationSite& target,
                                                      const operators::ProjectWorkloads&,
                                                      bool is_plan);

}  // namespace cluster::calls
