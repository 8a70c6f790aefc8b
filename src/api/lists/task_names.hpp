// Decides which task a user means by a name. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/wire/search_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::operators {

// Parses "FRAMEWORK/TASK" or "TASK". No task's id has a slash.
TaskKey task_key_of(const std::string& text);
// Returns the ids of all jobs that could have a task with this id, also in Marathon's form.
std::vector<std::string> job_ids_within(std::string_view task);

bool has_task_id(const TaskKey& task, bool is_of_job, const TaskKey& wanted);
// True if `wanted` is the id or the name of the task's job.
bool belongs_to_named_job(const std::optional<JobRef>&, std::string_view task_name,
                          std::string_view wanted);

// If several frameworks or attempts have the id, it returns the task that was launched last. The
// name of a job or service stands for its only running task, or else for the latest one. The error
// names a similar id among the rows, or the tasks of the job.
Result<wire::TaskRow> choose_named_task(const std::vector<wire::TaskRow>&,
                                        const wire::ResolveTask&);

}  // namespace cluster::operators
