// The calls about projects that other calls build on.
#pragma once

#include <vector>

#include "api/wire/project_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/projects.hpp"

namespace cluster::calls {

Op<ProjectInfo> change_project(Call, wire::ChangeProjectRequest, ChangeOptions);

// Tries all requests, and again those that have failed while others succeed: a schedule can only
// be removed after its followers. It blocks.
Result<void> send_removals(const Call&, std::vector<wire::AdminBody> requests);

}  // namespace cluster::calls
