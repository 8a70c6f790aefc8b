// Finds a task by what a user typed.
#pragma once

#include <cstdint>
#include <string>

#include "cli.hpp"
#include "client.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {

// Whether the name of a job may stand for a task that has ended.
enum class EndedTask : std::uint8_t { refused, allowed };

// Adds the argument that names a task, and the option that names one of its containers.
void add_task_name(CliCommand, std::string& task, EndedTask ended = EndedTask::refused);
void add_container(CliCommand, std::string& container);

// Parses "FRAMEWORK/TASK" or "TASK". No task's id has a slash.
TaskKey task_key_of(const std::string& text);

// Returns the task with this id and its agent. If several frameworks or attempts have the same id,
// it returns the task that was launched last. The name of a job or service stands for its only
// running task, or if none runs and `ended` allows it, for the latest one. The error names similar
// ids, or the tasks of the job.
Result<wire::TaskRow> find_task(CliClient& client, const std::string& name,
                                EndedTask ended = EndedTask::refused);

}  // namespace cluster::app
