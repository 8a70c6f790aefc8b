// Reads the objects of optional features that the core's calls also consult. A leader may lack the
// feature: see missing_feature.hpp.
#pragma once

#include <string>
#include <vector>
#include "api/wire/project_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/pools.hpp"
#include "cluster/client/projects.hpp"
#include "cluster/client/schedules.hpp"

namespace cluster::calls {

Op<wire::ServiceRows> select_services(Call, wire::GetServices);  // Reads all pages.

// These fail with `not_found` if the caller sees no such object.
Op<wire::ServiceRow> get_service_row(Call, std::string name);
Op<ScheduleInfo> get_schedule(Call, std::string name);
Op<ProjectInfo> get_project(Call, std::string name);
Op<std::string> get_project_role(Call, std::string name);  // Empty if it has no role of its own.

Op<std::vector<ProjectInfo>> list_projects(Call, wire::GetProjects);
Op<std::vector<PoolInfo>> list_pools(Call, std::string name);  // An empty name lists all pools.

ScheduleInfo schedule_with_spec(const wire::ScheduleRow&);

}  // namespace cluster::calls
