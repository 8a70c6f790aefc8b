// Describes a job's progress in numbers and words.
#pragma once

#include <optional>
#include <string>

#include "model/records.hpp"
#include "operator/lists/lists.hpp"

namespace cluster::app {

using operators::count_tasks;
using operators::JobCount;

// "12 of 60 tasks succeeded, 8 launched, 40 waiting; 2 failures, 1 loss".
std::string progress_text(const JobRecord&);

// Returns the task that decided how the job ended: the first that failed, in order of stage and
// index, else the first whose last attempt was not successful. None if the job succeeded.
std::optional<JobTask> failed_task_of(const JobRecord&);

// Returns the exit code for a program that represents the job: 0 if all tasks succeeded, else that
// of `failed_task_of` (128 + signal), else 1.
int exit_code_of(const JobRecord&);

// Removes the countdown from a reason to wait, such as "starts again in 1.5 s after exit code 1",
// so that repetitions are recognized.
std::string without_countdown(std::string why);

}  // namespace cluster::app
