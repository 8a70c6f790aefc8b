// The calls about projects that other calls build on.
#pragma once

#include <string>

#include "api/wire/project_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/projects.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::calls {

Op<ProjectInfo> get_project(Call, std::string name);
Op<ProjectInfo> change_project(Call, wire::ChangeProjectRequest, ChangeOptions);

// Qualifies the names in a user's spec (api/model/project_scope.hpp), and fills in its defaults.
Result<JobSpec> scoped_spec(const Call&, JobSpec);

}  // namespace cluster::calls
