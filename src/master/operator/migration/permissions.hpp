// Decides which uses of keys are a part of a project's migration. Pure.
#pragma once

#include <vector>

#include "api/rules/migration_permissions.hpp"
#include "api/rules/workloads.hpp"
#include "api/wire/member_messages.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {

// A migration reads these records of a project, and writes them while the project has not arrived.
// Returns an empty list for any other use of keys.
std::vector<registry::AccessNeed> permissions_to_copy_records(const wire::AskKeys&,
                                                              const ClusterState&);

}  // namespace cluster::operators
