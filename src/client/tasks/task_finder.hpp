// Finds a task by the name that a user gives.
#pragma once

#include <cstdint>
#include <string>

#include "api/wire/task_messages.hpp"
#include "client/call.hpp"
#include "client/tasks/log_agent.hpp"

namespace cluster::calls {

inline constexpr std::uint32_t all_ended_tasks = 100'000;  // For `GetTasks::limit`.

// Whether the name of a job may stand for a task that has ended.
enum class EndedTask : std::uint8_t { refused, allowed };

// Parses "FRAMEWORK/TASK" or "TASK". No task's id has a slash.
TaskKey task_key_of(const std::string& text);
// Like `qualified_name`, but also for "FRAMEWORK/ID".
std::string qualified_task(const std::string& project, const std::string& text);
inline admin::AgentTarget agent_of(const wire::TaskRow& row) {
  return row.is_agent_gone ? log_agent_of(row) : admin::AgentTarget{row.agent, row.agent_endpoint};
}
// True if a lookup has failed because the caller sees no such object, or the leader lacks the
// feature for such objects.
bool is_lookup_miss(const Error&);

// Returns the task with this id, which may still wait for its launch. If several frameworks or
// attempts have the same id, it returns the task that was launched last. The name of a job or
// service stands for its only running task, or if none runs and `ended` allows it, for the latest
// one. The error names similar ids, or the tasks of the job.
Op<wire::TaskRow> look_up_task(Call, std::string name, EndedTask ended);
// The same, but fails unless the task has an agent.
Op<wire::TaskRow> find_task(Call, std::string name, EndedTask ended = EndedTask::refused);
// True if the error of these functions says that nothing has the name.
bool is_unknown_task(const Error&);

}  // namespace cluster::calls
