// The ids of the tasks of jobs: "<job>.<stage>.<index>.<attempt>".
#pragma once

#include <optional>
#include <string_view>

#include "api/model/job.hpp"
#include "cluster/task.hpp"

namespace cluster {

// The same attempt of the same instance has the same id whichever master leads, so a launch happens
// at most once.
TaskId task_id_of(const JobSpec&, const JobRef&);

// Returns an empty id if the text is not the id of a job's task.
JobId job_of_task_id(std::string_view task);
// The inverse of `task_id_of`. None: the job has no such instance.
std::optional<JobRef> parse_task_id(const JobSpec&, std::string_view task);

// With `keep_files`, this label tells apart the tasks of jobs that have had the same id.
inline constexpr const char* job_instance_label = "job_submitted_at";

// Returns the id that the same instance had one attempt earlier; empty for its first attempt.
TaskId previous_attempt(const TaskId& task);

}  // namespace cluster
