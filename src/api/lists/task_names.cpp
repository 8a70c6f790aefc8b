#include "api/lists/task_names.hpp"

#include <fmt/format.h>

#include <utility>

#include "base/reasons/reasons.hpp"
#include "base/task/app_task_id.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t named_tasks_max = 5;

bool is_task_of(const wire::TaskRow& row, const std::string& job) {
  return belongs_to_named_job(row.job, row.name, job);
}

bool has_run(const wire::TaskRow& row) { return !row.agent.empty(); }

Error unknown_task(const std::vector<wire::TaskRow>& rows, const std::string& name) {
  std::vector<std::string> known;
  known.reserve(rows.size());
  for (const wire::TaskRow& row : rows) known.push_back(row.key.task.value());
  std::string meant = nearest(name, known);
  for (const wire::TaskRow& row : rows) {
    std::string elsewhere = qualified_name(project_of_name(row.key.task.value()), name);
    if (!is_terminal(row.status.state) && is_task_of(row, elsewhere)) meant = std::move(elsewhere);
  }
  return reasons::not_found(
      "task", name,
      fmt::format("no task is called '{}'; {}", name,
                  meant.empty() ? "`cluster tasks` lists them" : "did you mean '" + meant + "'?"));
}

Result<wire::TaskRow> find_task_of_job(const std::vector<wire::TaskRow>& rows,
                                       const std::string& job, bool may_have_ended) {
  std::vector<const wire::TaskRow*> running;
  const wire::TaskRow* latest = nullptr;  // One that has run, if there is one.
  for (const wire::TaskRow& row : rows) {
    if (!is_task_of(row, job)) continue;
    if (has_run(row) && !is_terminal(row.status.state)) running.push_back(&row);
    const bool is_later = latest == nullptr || std::pair(has_run(row), row.launched_at) >=
                                                   std::pair(has_run(*latest), latest->launched_at);
    if (is_later) latest = &row;
  }
  if (latest == nullptr) return unknown_task(rows, job);
  if (running.size() == 1) return *running.front();
  if (running.empty() && may_have_ended && has_run(*latest)) return *latest;
  if (running.empty()) {
    return Error{Errc::not_found, fmt::format("no task of '{}' is running; the latest is '{}'", job,
                                              latest->key.task.value())};
  }
  std::string names;
  for (std::size_t i = 0; i < running.size() && i < named_tasks_max; ++i) {
    names += (i == 0 ? "" : ", ") + running[i]->key.task.value();
  }
  return Error{Errc::not_found, fmt::format("'{}' has {}; name one: {}{}", job,
                                            count_of(running.size(), "running task"), names,
                                            running.size() > named_tasks_max ? " ..." : "")};
}

const wire::TaskRow* find_latest_task(const std::vector<wire::TaskRow>& rows,
                                      const TaskKey& wanted) {
  const wire::TaskRow* found = nullptr;
  for (const wire::TaskRow& row : rows) {
    const bool is_meant = has_task_id(row.key, row.job.has_value(), wanted);
    if (is_meant && (found == nullptr || row.launched_at >= found->launched_at)) found = &row;
  }
  return found;
}

}  // namespace

TaskKey task_key_of(const std::string& text) {
  const std::size_t slash = text.rfind('/');
  if (slash == std::string::npos) return {.framework = {}, .task = TaskId(text)};
  // The selected project precedes the whole text, but the framework's id names it already.
  const std::string framework(id_in_framework(unqualified_name(text), text.substr(0, slash)));
  return {.framework = FrameworkId(framework), .task = TaskId(text.substr(slash + 1))};
}

std::vector<std::string> job_ids_within(std::string_view task) {
  std::vector<std::string> ids;
  for (std::size_t i = 1; i < task.size() && i <= rules::text_length_max; ++i) {
    if (task[i] == '.' || task[i] == '-') ids.emplace_back(task.substr(0, i));
  }
  return ids;
}

bool has_task_id(const TaskKey& task, bool is_of_job, const TaskKey& wanted) {
  if (!wanted.framework.empty() && task.framework != wanted.framework) return false;
  if (is_of_job) return is_id_of_app_task(wanted.task.value(), task.task);
  return task.task.value() == id_in_framework(task.framework.value(), wanted.task.value());
}

bool belongs_to_named_job(const std::optional<JobRef>& job, std::string_view task_name,
                          std::string_view wanted) {
  return job &&
         (job->job.value() == wanted || task_name.substr(0, task_name.find('/')) == wanted) &&
         project_of_name(job->job.value()) == project_of_name(wanted);
}

Result<wire::TaskRow> choose_named_task(const std::vector<wire::TaskRow>& rows,
                                        const wire::ResolveTask& request) {
  if (const auto* row = find_latest_task(rows, task_key_of(request.name))) return *row;
  return find_task_of_job(rows, request.name, request.may_have_ended);
}

}  // namespace cluster::operators
