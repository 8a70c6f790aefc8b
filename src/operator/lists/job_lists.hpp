// Converts jobs and schedules to the records of `Client`, from which their lists are made.
#pragma once

#include "cluster/client/jobs.hpp"
#include "cluster/client/schedules.hpp"
#include "model/records.hpp"
#include "operator/lists/lists.hpp"
#include "wire/schedule_messages.hpp"

namespace cluster::operators {

JobInfo info_of(const JobRecord&);                 // As lists have it.
JobInfo details_of(const JobRecord&, JobOptions);  // Also has the spec and the tasks.
ScheduleInfo info_of(const wire::ScheduleRow&);    // Without the spec.

}  // namespace cluster::operators
