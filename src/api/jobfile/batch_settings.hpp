// Converts the settings of batches that job files and `cluster run` write in another form.
#pragma once

#include <cstdint>
#include <string>

#include "api/model/job.hpp"
#include "cluster/result.hpp"

namespace cluster::jobfile {

// Returns the number of tasks that `array` or `inputs` ask for; 0: the stage has neither. Errors
// begin with the place.
Result<std::uint32_t> count_inputs(const TaskSettings&);

// Gives a batch its settings. Their deadline may be a time of day in this time zone, and
// `on_failure` a command, which becomes a last stage. Errors begin with the place.
Result<void> set_settings(JobSpec&, JobSettings, const std::string& time_zone, WallTime now);

}  // namespace cluster::jobfile
