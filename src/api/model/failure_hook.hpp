// Turns the command of a job's `on_failure` into a stage.
#pragma once

#include <string>
#include <string_view>

#include "api/model/job.hpp"

namespace cluster {

inline constexpr std::string_view failure_hook_stage = "on-failure";

// Returns a stage that runs after a failure of any other. It has the user, role, isolation,
// environment, secrets, volumes, placement and limits of one of the job's stages, and so no
// permission that this stage lacks. The job must have a stage.
StageSpec failure_hook_of(const JobSpec&, std::string shell);

// Gives these settings to a hook that has only an image and a role, as old schedules store it.
// Returns other jobs as they are.
JobSpec with_inherited_hook(JobSpec);

}  // namespace cluster
