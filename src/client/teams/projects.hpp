// The calls about projects that other calls build on.
#pragma once

#include "api/wire/project_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/projects.hpp"

namespace cluster::calls {

Op<ProjectInfo> change_project(Call, wire::ChangeProjectRequest, ChangeOptions);

}  // namespace cluster::calls
