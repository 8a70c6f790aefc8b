// Keeps operators' changes out of a project that is migrating or has migrated. Pure.
#pragma once

#include <string>

#include "api/wire/admin_body.hpp"
#include "api/wire/migration_messages.hpp"
#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// Returns a row with the state `none` if the project has never migrated.
Result<wire::MigrationRow> find_migration(const ClusterState&, const std::string& project);

Result<void> check_project_gate(const wire::AdminBody&, const ClusterState&);

}  // namespace cluster::operators
