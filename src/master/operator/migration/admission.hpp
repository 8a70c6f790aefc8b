// Keeps operators' changes out of a project that is migrating or has migrated. Pure.
#pragma once

#include "api/wire/admin_body.hpp"
#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

Result<void> check_project_gate(const wire::AdminBody&, const ClusterState&);

}  // namespace cluster::operators
