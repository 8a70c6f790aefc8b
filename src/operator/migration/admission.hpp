// Keeps operators' changes out of a project that is migrating or has migrated. Pure.
#pragma once

#include "cluster/result.hpp"
#include "registry/state/cluster_state.hpp"
#include "wire/admin_body.hpp"

namespace cluster::operators {

Result<void> check_project_gate(const wire::AdminBody&, const ClusterState&);

}  // namespace cluster::operators
