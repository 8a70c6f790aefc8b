// The permissions that a migration needs. Masters enforce them, and the plan asks for them. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/rules/workloads.hpp"
#include "api/wire/member_messages.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {

std::vector<registry::AccessNeed> permissions_to_migrate(const ProjectRecord&);
// Adds those for deploying the workloads. The project need not exist in this cluster.
std::vector<registry::AccessNeed> permissions_to_install(const ProjectWorkloads&);

// Returns the kinds of records that migrate, by API. The others describe tasks and agents.
std::map<std::string, std::vector<std::string>> portable_record_kinds();
inline constexpr const char* container_name_kind = "container-names";  // The plan lists these.
// Each write of a copy expects and changes this key, so that a late one has no effect.
inline constexpr const char* copy_guard_key = "migration";

// A migration reads these records of a project, and writes them while the project has not arrived.
// Returns an empty list for any other use of keys.
std::vector<registry::AccessNeed> permissions_to_copy_records(const wire::AskKeys&,
                                                              const ClusterState&);

}  // namespace cluster::operators
