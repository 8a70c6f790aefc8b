// Says how a job has ended, and because of which tasks. Pure.
#pragma once

#include <optional>
#include <vector>

#include "api/model/records.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/client/jobs.hpp"

namespace cluster::calls {

// Returns the task that decided how the job ended: the first that failed, in order of stage and
// index, else the first whose last attempt was not successful. None if the job succeeded.
std::optional<JobTask> failed_task_of(const JobRecord&);

// Returns the exit code for a program that represents the job: 0 if all tasks succeeded, else that
// of `failed_task_of` (128 + signal), else 1.
int exit_code_of(const JobRecord&);

// Sets `exit_code`, `cause` and `failed_tasks`. `history` has the reasons, as far as it reaches.
void add_outcome(JobInfo&, const JobRecord&, const std::vector<wire::TaskRow>& history, JobOptions);

}  // namespace cluster::calls
