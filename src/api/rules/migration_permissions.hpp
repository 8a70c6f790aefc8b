// The permissions that a migration needs. Masters enforce them, and the plan asks for them. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/rules/access_needs.hpp"
#include "api/rules/workloads.hpp"

namespace cluster::operators {

std::vector<registry::AccessNeed> permissions_to_migrate(const ProjectRecord&);
// Adds those for deploying the workloads. The project need not exist in this cluster.
std::vector<registry::AccessNeed> permissions_to_install(const ProjectWorkloads&);

// Returns the kinds of records that migrate, by API. The others describe tasks and agents.
std::map<std::string, std::vector<std::string>> portable_record_kinds();
inline constexpr const char* container_name_kind = "container-names";  // The plan lists these.
// Each write of a copy expects and changes this key, so that a late one has no effect.
inline constexpr const char* copy_guard_key = "migration";

}  // namespace cluster::operators
