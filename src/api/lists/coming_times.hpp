// Adds the times of its next runs to the row of a schedule. Pure.
#pragma once

#include <cstddef>

#include "api/wire/schedule_messages.hpp"

namespace cluster::operators {

// Sets `next` and `coming` from the record, for a response with this many rows.
void add_coming_times(wire::ScheduleRow&, std::size_t rows = 1);

}  // namespace cluster::operators
