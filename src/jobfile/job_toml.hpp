// Writes job files (docs/jobfile.md).
#pragma once

#include <string>

#include "model/job.hpp"
#include "model/schedule.hpp"
#include "model/service.hpp"

namespace cluster::jobfile {

// Leaves out what has its default value.
std::string job_toml(const JobSpec&, const ServiceSettings&, const ScheduleSettings& = {});

}  // namespace cluster::jobfile
