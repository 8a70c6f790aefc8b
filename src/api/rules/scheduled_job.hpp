// Decodes the job that a schedule stores.
#pragma once

#include "api/model/job.hpp"
#include "api/model/schedule.hpp"

namespace cluster::schedules {

// Returns the batch that the schedule runs, as its operator described it.
Result<JobSpec> job_of(const ScheduleRecord&);

}  // namespace cluster::schedules
