// Serves clients that know no projects (`AdminMessage::knows_projects`). One qualified id of a job
// or task would make a whole response undecodable for them.
#pragma once

#include <vector>

#include "api/wire/monitor_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/project_names.hpp"

namespace cluster::wire {

// Removes the jobs and tasks of all projects but the default one from a response.
inline AdminBody without_projects(AdminBody body) {
  const auto is_hidden = [](const auto& id) { return !project_of_name(id.value()).empty(); };
  if (auto* jobs = body.get_if<JobRows>()) {
    std::erase_if(jobs->jobs, [&](const JobRecord& job) { return is_hidden(job.spec.id); });
    for (JobRecord& job : jobs->jobs) {
      std::erase_if(job.waits_for, is_hidden);
      job.spec.settings.after_jobs.clear();
    }
  } else if (auto* one = body.get_if<JobAnswer>()) {
    std::erase_if(one->job.waits_for, is_hidden);
  } else if (auto* tasks = body.get_if<TaskRows>()) {
    std::erase_if(tasks->rows, [&](const TaskRow& row) { return is_hidden(row.key.task); });
  } else if (auto* usage = body.get_if<UsageRows>()) {
    std::erase_if(usage->rows, [&](const TaskUsage& row) { return is_hidden(row.task); });
  }
  return body;
}

}  // namespace cluster::wire
