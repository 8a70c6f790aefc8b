// Lists tasks, and finds one by the name that a user gives.
#pragma once

#include <cstdint>
#include <string>

#include "api/lists/task_names.hpp"
#include "api/wire/search_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "client/call.hpp"
#include "client/tasks/log_agent.hpp"

namespace cluster::calls {

inline constexpr std::uint32_t all_ended_tasks = 100'000;  // For `SearchTasks::limit`.

// Whether the name of a job may stand for a task that has ended.
enum class EndedTask : std::uint8_t { refused, allowed };

// Reads all pages.
Op<wire::TaskRows> select_tasks(Call, wire::SearchTasks);
// The same as one page, which also says how many waiting tasks the masters have left out.
Op<wire::TaskPage> join_task_pages(Call, wire::SearchTasks);

using operators::task_key_of;
// Like `qualified_name`, but also for "FRAMEWORK/ID".
std::string qualified_task(const std::string& project, const std::string& text);
inline admin::AgentTarget agent_of(const wire::TaskRow& row) {
  return row.is_agent_gone ? log_agent_of(row) : admin::AgentTarget{row.agent, row.agent_endpoint};
}
// True if a lookup has failed because the caller sees no such object, or the leader lacks the
// feature for such objects.
bool is_lookup_miss(const Error&);

// Returns the task that `choose_named_task` chooses, which may still wait for its launch, or that
// of an instance such as "db.0".
Op<wire::TaskRow> look_up_task(Call, std::string name, EndedTask ended);
// The same, but fails unless the task has an agent.
Op<wire::TaskRow> find_task(Call, std::string name, EndedTask ended = EndedTask::refused);
// True if the error of these functions says that nothing has the name.
bool is_unknown_task(const Error&);

}  // namespace cluster::calls
