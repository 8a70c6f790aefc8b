// Writes job files (docs/jobfile.md).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "model/job.hpp"
#include "model/schedule.hpp"
#include "model/service.hpp"

namespace cluster::jobfile {

// Leaves out what has its default value.
std::string job_toml(const JobSpec&, const ServiceSettings&, const ScheduleSettings& = {});

// Returns the keys and values of that file.
nlohmann::ordered_json job_table(const JobSpec&, const ServiceSettings&, const ScheduleSettings&);

}  // namespace cluster::jobfile
