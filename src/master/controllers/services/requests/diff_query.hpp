// Compares stored versions of services with each other, and with the job files of plans.
#pragma once

#include <vector>

#include "api/wire/event_messages.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

wire::AdminBody version_diff(const View&, const wire::GetVersionDiff&,
                             const registry::CallerRights&);

// Returns nothing unless the request replaces a service or schedule that the caller may see.
std::vector<SpecChange> planned_changes(const ClusterView&, const wire::DeployRequest&,
                                        bool shows_values, const registry::CallerRights&);

}  // namespace cluster::operators
