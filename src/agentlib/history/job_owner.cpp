#include "agentlib/history/job_owner.hpp"

#include <filesystem>
#include <map>

#include "agentlib/model.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "api/model/job_task_ids.hpp"
#include "base/files/whole_file.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {
namespace {

std::vector<TaskKey> selected_tasks(const std::string& parent, const wire::JobSelector& selector) {
  std::vector<TaskKey> keys;
  std::error_code error;
  for (std::filesystem::directory_iterator at(parent + "/" + jobs_framework().value(), error), last;
       !error && at != last; at.increment(error)) {
    const std::string name = at->path().filename().string();
    const TaskKey key{jobs_framework(), TaskId(name)};
    if (is_safe(key) && (name == selector.job || selects(selector, job_of_task_id(name).value())))
      keys.push_back(key);
  }
  return keys;
}

}  // namespace

bool selects(const wire::JobSelector& selector, std::string_view job) {
  if (selector.job.empty()) {
    const std::string_view project = project_of_name(job);
    return selector.project.empty() ||
           selector.project == (project.empty() ? default_project : project);
  }
  const std::size_t dot = job.find_last_not_of("0123456789TZ");
  return job == selector.job ||
         (dot != job.npos && job[dot] == '.' && job.substr(0, dot) == selector.job);
}

void store_job_role(const std::string& agent_directory, const TaskKey& key,
                    const std::string& role) {
  if (role.empty() || key.framework != jobs_framework()) return;
  write_file(task_directory(agent_directory, key), job_role_file, role, {});
}

std::string stored_job_role(const std::string& agent_directory, const TaskKey& key) {
  constexpr std::size_t size_max = 4096;
  auto role = read_file(task_directory(agent_directory, key) + "/" + job_role_file, size_max);
  return role ? *std::move(role)
              : read_log_record(agent_directory, key).value_or(ArchivedLog()).role;
}

// It reads the places in the order in which a log passes through them, so it misses none.
std::vector<wire::LoggedTask> list_logged_tasks(const std::string& agent_directory,
                                                const wire::ListLoggedTasks& request) {
  std::map<TaskId, std::string> roles;
  for (const TaskKey& key : selected_tasks(tasks_directory(agent_directory), request.jobs)) {
    if (output_directory(agent_directory, key) == sandbox_directory(agent_directory, key))
      roles[key.task] = stored_job_role(agent_directory, key);
  }
  // After a restart of the agent, the end of a task is known only to a second.
  const auto is_in_range = [&](WallTime end) {
    return request.since <= end + std::chrono::seconds(1);
  };
  for (const TaskKey& key :
       selected_tasks(archived_logs_directory(agent_directory), request.jobs)) {
    const auto log = read_log_record(agent_directory, key);
    if (!log || is_in_range(log->ended_at)) roles[key.task] = log ? log->role : "";
  }
  std::vector<wire::LoggedTask> rows;
  for (const auto& [task, role] : roles) rows.push_back({jobs_framework(), task, role});
  if (!request.with_gaps) return rows;
  const LogGaps gaps = read_log_gaps(agent_directory);
  for (const auto& [owner, gap] : gaps.all()) {
    if (gap.tasks == 0 || !is_in_range(gap.until) || !selects(request.jobs, owner.job)) continue;
    rows.push_back(
        {jobs_framework(), TaskId(owner.job + ".removed.0.0"), owner.role, gap.tasks, gap.until});
  }
  return rows;
}

}  // namespace cluster::agentlib
