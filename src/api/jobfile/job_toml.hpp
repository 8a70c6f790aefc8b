// Writes job files (docs/reference/jobfile.md).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "api/model/job.hpp"
#include "api/model/schedule.hpp"
#include "api/model/service.hpp"

namespace cluster::jobfile {

// Leaves out what has its default value.
std::string job_toml(const JobSpec&, const ServiceSettings&, const ScheduleSettings& = {});

// Returns the keys and values of that file.
nlohmann::ordered_json job_table(const JobSpec&, const ServiceSettings&, const ScheduleSettings&);

}  // namespace cluster::jobfile
