// Converts jobs and schedules to the records of `Client`, from which their lists are made.
#pragma once

#include "api/lists/lists.hpp"
#include "api/model/records.hpp"
#include "api/wire/schedule_messages.hpp"
#include "cluster/client/jobs.hpp"
#include "cluster/client/schedules.hpp"

namespace cluster::operators {

JobInfo info_of(const JobRecord&);                 // As lists have it.
JobInfo details_of(const JobRecord&, JobOptions);  // Also has the spec and the tasks.
ScheduleInfo info_of(const wire::ScheduleRow&);    // Without the spec.

}  // namespace cluster::operators
