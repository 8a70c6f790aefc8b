// The numbers and problems on the first page of the web UI. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "api/wire/member_messages.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::gateway {

// Counts only what the caller may view. `masters` is the status of the leading master.
std::string overview_json(const operators::View&, const wire::MasterStatus& masters,
                          const registry::CallerRights&);

}  // namespace cluster::gateway
