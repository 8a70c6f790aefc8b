// Answers queries about schedules from a view of the state.
#pragma once

#include "api/lists/coming_times.hpp"
#include "api/wire/schedule_messages.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {

wire::ScheduleRows schedule_rows(const View&, const wire::GetSchedules&,
                                 const registry::CallerRights&);

}  // namespace cluster::operators
