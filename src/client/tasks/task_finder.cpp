#include "client/tasks/task_finder.hpp"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/app_task_id.hpp"
#include "base/task/framework_names.hpp"
#include "client/lookups/missing_feature.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t named_tasks_max = 5;

bool is_task_of(const wire::TaskRow& row, const std::string& job) {
  return row.job && project_of_name(row.key.task.value()) == project_of_name(job) &&
         (row.job->job.value() == job || row.name.substr(0, row.name.find('/')) == job);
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
                                       const std::string& job, EndedTask ended) {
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
  if (running.empty() && ended == EndedTask::allowed && has_run(*latest)) return *latest;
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
    const bool has_id = row.job ? is_id_of_app_task(wanted.task.value(), row.key.task)
                                : row.key.task.value() == id_in_framework(row.key.framework.value(),
                                                                          wanted.task.value());
    const bool is_meant =
        has_id && (wanted.framework.empty() || row.key.framework == wanted.framework);
    if (is_meant && (found == nullptr || row.launched_at >= found->launched_at)) found = &row;
  }
  return found;
}

// Finds "db.0", an instance of an ordered service.
const wire::TaskRow* find_task_of_instance(const std::vector<wire::TaskRow>& rows,
                                           const wire::InstanceRows& instances,
                                           const std::string& name) {
  for (const wire::InstanceRow& instance : instances.rows) {
    if (!instance.index || fmt::format("{}.{}", instance.service, *instance.index) != name)
      continue;
    if (const auto* row = find_latest_task(rows, {jobs_framework(), TaskId(instance.task)}))
      return row;
  }
  return nullptr;
}

}  // namespace

TaskKey task_key_of(const std::string& text) {
  const std::size_t slash = text.rfind('/');
  if (slash == std::string::npos) return {.framework = {}, .task = TaskId(text)};
  // The selected project precedes the whole text, but the framework's id names it already.
  const std::string framework(id_in_framework(unqualified_name(text), text.substr(0, slash)));
  return {.framework = FrameworkId(framework), .task = TaskId(text.substr(slash + 1))};
}

std::string qualified_task(const std::string& project, const std::string& text) {
  const std::string framework = jobs_framework().value() + "/";
  if (!text.starts_with(framework)) return qualified_name(project, text);
  return framework + qualified_name(project, text.substr(framework.size()));
}

bool is_lookup_miss(const Error& error) {
  return error.code == Errc::not_found || error.code == Errc::invalid_argument ||
         error.code == Errc::permission || is_feature_missing(error);
}

Op<wire::TaskRow> look_up_task(Call call, std::string name, EndedTask ended) {
  const wire::GetTask get{task_key_of(name)};
  auto one = co_await call.ask<wire::TaskAnswer>(get);
  if (one) co_return std::move(one->row);
  if (!is_lookup_miss(one.error())) co_return one.error();

  const wire::GetTasks list{.limit = all_ended_tasks};
  const auto tasks = co_await call.ask<wire::TaskRows>(list);
  if (!tasks) co_return tasks.error();
  if (const auto* row = find_latest_task(tasks->rows, get.task)) co_return *row;

  const wire::GetInstances get_instances;
  const auto instances = co_await call.ask<wire::InstanceRows>(get_instances);
  if (instances) {
    if (const auto* row = find_task_of_instance(tasks->rows, *instances, name)) co_return *row;
  } else if (!is_lookup_miss(instances.error())) {
    co_return instances.error();
  }
  co_return find_task_of_job(tasks->rows, name, ended);
}

Op<wire::TaskRow> find_task(Call call, std::string name, EndedTask ended) {
  auto row = co_await look_up_task(call, name, ended);
  if (!row || has_run(*row)) co_return row;
  const std::string why = row->why.empty() ? "" : ": " + row->why;
  co_return Error{Errc::not_found, "task '" + name + "' has not run yet" + why};
}

bool is_unknown_task(const Error& error) {
  return error.reason == reasons::no_such_object && error.reason.value("kind") == "task";
}

}  // namespace cluster::calls
