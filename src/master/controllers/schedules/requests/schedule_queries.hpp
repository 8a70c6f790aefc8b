// Answers queries about schedules from a view of the state.
#pragma once

#include "api/wire/schedule_messages.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {

wire::ScheduleRows schedule_rows(const View&, const wire::GetSchedules&,
                                 const registry::CallerRights&);
// Sets `next` and `coming` from the record, for a response with this many rows.
void add_coming_times(wire::ScheduleRow&, std::size_t rows = 1);

}  // namespace cluster::operators
