// Says to whom stored usage and output belong. Permissions are checked against this, so that data
// stays protected when the masters have forgotten a task, or another role uses the job's name.
#pragma once

#include <compare>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/task_key.hpp"
#include "api/wire/agent_history_messages.hpp"

namespace cluster::agentlib {

inline constexpr const char* job_role_file = "role";  // In the directory of a task.

struct JobOwner {
  std::string job{};   // Empty: all tasks that are not stored by job.
  std::string role{};  // See `TaskSpec::job_role`.
  friend auto operator<=>(const JobOwner&, const JobOwner&) = default;
};

bool selects(const wire::JobSelector&, std::string_view job);

// Stores `TaskSpec::job_role` beside the sandbox. If that fails, the output is readable with a
// grant for the role only while the masters know the task.
void store_job_role(const std::string& agent_directory, const TaskKey&, const std::string& role);
std::string stored_job_role(const std::string& agent_directory, const TaskKey&);

// Lists running tasks, kept sandboxes and archived logs, and then the gaps.
std::vector<wire::LoggedTask> list_logged_tasks(const std::string& agent_directory,
                                                const wire::ListLoggedTasks&);

}  // namespace cluster::agentlib
