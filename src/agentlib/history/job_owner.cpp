#include "agentlib/history/job_owner.hpp"

#include <filesystem>

#include "agentlib/model.hpp"
#include "agentlib/process/task_directory.hpp"
#include "api/model/job_task_ids.hpp"
#include "base/files/whole_file.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {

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
  write_file(task_directory(agent_directory, key), "role", role, {});
}

std::string stored_job_role(const std::string& agent_directory, const TaskKey& key) {
  constexpr std::size_t size_max = 4096;
  return read_file(task_directory(agent_directory, key) + "/role", size_max).value_or("");
}

std::vector<wire::LoggedTask> list_logged_tasks(const std::string& agent_directory,
                                                const wire::JobSelector& selector) {
  std::vector<wire::LoggedTask> tasks;
  const std::string directory = tasks_directory(agent_directory) + "/" + jobs_framework().value();
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), last; !error && at != last;
       at.increment(error)) {
    const TaskKey key{jobs_framework(), TaskId(at->path().filename().string())};
    if (!is_safe(key) || !selects(selector, job_of_task_id(key.task.value()).value())) continue;
    tasks.push_back({key.framework, key.task, stored_job_role(agent_directory, key)});
  }
  return tasks;
}

}  // namespace cluster::agentlib
