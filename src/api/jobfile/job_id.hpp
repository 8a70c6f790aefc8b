// Makes the ids of jobs.
#pragma once

#include <string_view>

#include "cluster/types.hpp"

namespace cluster::jobfile {

// Returns a random id that begins with `name`, reduced to the allowed characters: "web-1f0c9a3b".
JobId new_job_id(std::string_view name, std::string_view project = {});

// Returns such an id that depends only on the arguments.
JobId derived_job_id(std::string_view name, std::string_view seed, std::string_view project = {});

}  // namespace cluster::jobfile
