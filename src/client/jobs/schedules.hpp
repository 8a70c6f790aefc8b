// The calls about schedules.
#pragma once

#include <string>

#include "client/call.hpp"
#include "cluster/client/schedules.hpp"

namespace cluster::calls {

// Fails with `not_found` if the caller sees no such schedule.
Op<ScheduleInfo> get_schedule(Call, std::string name);

}  // namespace cluster::calls
