// Answers SearchTasks and ResolveTask. Pure.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "api/lists/task_names.hpp"
#include "base/task/spec_rules.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/operator/queries/view_counts.hpp"
#include "master/operator/queries/waiting_count.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {
namespace {

std::size_t estimated_row_size(const KnownTask& task) {
  constexpr std::size_t usual_size = 500;
  return usual_size + task.name().size() + task.status->message.size() +
         (task.job() ? 0 : task.status->data.size());
}

// Returns the key with which a page of these tasks is full; none if there is room for more.
std::optional<TaskKey> end_of_task_page(std::vector<KnownTask> tasks) {
  std::ranges::sort(tasks, {}, &KnownTask::key);
  std::size_t size = 0;
  for (const KnownTask& task : tasks) {
    size += estimated_row_size(task);
    if (size >= wire::list_page_size) return task.key();
  }
  return std::nullopt;
}

wire::TaskPage task_page(const View& view, const wire::SearchTasks& request,
                         const registry::CallerRights& rights) {
  const TasksOfView tasks(view, rights);
  TaskFilter filter{.job = request.job,
                    .ended = request.ended,
                    .history_max = 0,
                    .project = request.project,
                    .running = request.running,
                    .after = request.after};
  std::vector<KnownTask> found;
  // Only the state is ordered by key. Its tasks beyond a full page cannot be on this one.
  std::size_t size = 0;
  tasks.each(filter, [&](const KnownTask& task) {
    found.push_back(task);
    if (task.record != nullptr) size += estimated_row_size(task);
    return size < wire::list_page_size;
  });
  filter.waiting = filter.launched = false;
  filter.history_max = request.ended ? request.limit : 0;
  tasks.each(filter, [&](const KnownTask& task) {
    found.push_back(task);
    return true;
  });
  wire::TaskPage page{.last = end_of_task_page(found)};
  std::erase_if(found, [&](const KnownTask& task) { return page.last && *page.last < task.key(); });
  page.rows.reserve(found.size());
  for (const KnownTask& task : found) page.rows.push_back(tasks.row(task));
  // The demand, which asks for no running tasks, takes its totals from the jobs.
  if (request.running && !request.after) {
    std::vector<std::string> jobs;
    if (request.job) jobs.push_back(request.job.value());
    page.omitted = count_unlisted_tasks(view, rights, jobs, request.project);
  }
  return page;
}

std::string project_to_search(const std::string& name) {
  return std::string(project_of_name(name).empty() ? default_project : project_of_name(name));
}

// Returns all tasks that have this id, or whose job has this id or name.
std::vector<wire::TaskRow> tasks_answering_to(const View& view,
                                              const registry::CallerRights& rights,
                                              const std::string& name) {
  const TasksOfView tasks(view, rights);
  const TaskKey wanted = task_key_of(name);
  std::vector<wire::TaskRow> rows;
  const auto add = [&](const KnownTask& task) {
    if (has_task_id(task.key(), task.job().has_value(), wanted) ||
        belongs_to_named_job(task.job(), task.name(), name))
      rows.push_back(tasks.row(task));
    return true;
  };
  tasks.each({.launched = false, .history_max = 0}, add);
  for (const KnownTask& task : tasks.with_id(wanted)) add(task);
  std::set<JobId> jobs;
  for (std::string& id : job_ids_within(wanted.task.value())) jobs.emplace(std::move(id));
  for (const JobRecord* job : jobs_visible_in(view, rights, project_to_search(name))) {
    if (belongs_to_named_job(JobRef{.job = job->spec.id}, job->spec.name, name))
      jobs.insert(job->spec.id);
  }
  for (const JobId& job : jobs) tasks.each({.job = job, .waiting = false, .history_max = 0}, add);
  tasks.each({.waiting = false, .launched = false}, add);
  return rows;
}

// Returns a bounded sample of the tasks that a user may have meant by an unknown name.
std::vector<wire::TaskRow> tasks_to_suggest(const View& view, const registry::CallerRights& rights,
                                            const std::string& name) {
  const TasksOfView tasks(view, rights);
  std::vector<wire::TaskRow> rows;
  const auto add = [&](const TaskFilter& filter, std::size_t room) {
    tasks.each(filter, [&](const KnownTask& task) {
      rows.push_back(tasks.row(task));
      return --room > 0;
    });
  };
  constexpr std::size_t sample_size = 500;
  for (const std::string& id : job_ids_within(name)) {
    if (view.state.jobs.get(JobId(id)) != nullptr) add({.job = JobId(id)}, sample_size);
  }
  add({.project = std::string(project_of_name(name))}, sample_size);
  if (!project_of_name(name).empty()) return rows;
  for (const JobRecord* job : jobs_visible_in(view, rights)) {
    if (is_terminal(job->state) || unqualified_name(lookup_name_of(job->spec)) != name) continue;
    add({.job = job->spec.id, .ended = false, .history_max = 0}, 1);
    break;
  }
  return rows;
}

wire::AdminBody resolved_task(const View& view, const wire::ResolveTask& request,
                              const registry::CallerRights& rights) {
  std::vector<wire::TaskRow> rows;
  if (request.name.size() <= rules::text_length_max) {
    rows = tasks_answering_to(view, rights, request.name);
    if (rows.empty()) rows = tasks_to_suggest(view, rights, request.name);
  }
  auto row = choose_named_task(rows, request);
  if (!row) return failure(std::move(row).error());
  return wire::TaskRows{{*std::move(row)}};
}

}  // namespace

RequestKind handle_with(Handler<wire::SearchTasks> handler) { return handler.answers<task_page>(); }
RequestKind handle_with(Handler<wire::ResolveTask> handler) {
  return handler.answers<resolved_task>();
}

}  // namespace cluster::operators
