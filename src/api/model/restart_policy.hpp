// Says which instances of a service have ended for good (`TaskSettings::restart_when`).
//
// The state records them as waiting, with their last exit. The leader records an exit only if the
// program has ended by itself, so every later leader comes to the same result (ADR 0050).
#pragma once

#include "api/model/job_tasks.hpp"
#include "cluster/job_spec.hpp"

namespace cluster {

// With `keep_files`, these labels have the task that ran before, possibly in another version of the
// service, and its `job_instance_label`.
inline constexpr const char* files_task_label = "files_of_task";
inline constexpr const char* files_job_label = "files_of_job";

// Returns the instance's state, or `succeeded` or `failed` if its policy allows no further run.
JobTask::State effective_state(const JobSpec&, const JobTask&);
// True if the instance is wanted and has to be launched.
bool awaits_launch(const JobSpec&, const JobTask&);

// Must be called before the end of one of the job's tasks is proposed.
void classify_end(const JobSpec&, TaskStatus& end);

}  // namespace cluster
