#include "task_finder.hpp"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "text.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {
namespace {

constexpr std::size_t named_max = 5;

bool belongs_to(const wire::TaskRow& row, const std::string& job) {
  return row.job && (row.job->job.value() == job || row.name.substr(0, row.name.find('/')) == job);
}

bool has_run(const wire::TaskRow& row) { return !row.agent.empty(); }

Result<wire::TaskRow> find_task_of_job(const std::vector<wire::TaskRow>& rows,
                                       const std::string& job, EndedTask ended) {
  std::vector<const wire::TaskRow*> running;
  const wire::TaskRow* latest = nullptr;  // One that has run, if there is one.
  for (const wire::TaskRow& row : rows) {
    if (!belongs_to(row, job)) continue;
    if (has_run(row) && !is_terminal(row.status.state)) running.push_back(&row);
    const bool is_later = latest == nullptr || std::pair(has_run(row), row.launched_at) >=
                                                   std::pair(has_run(*latest), latest->launched_at);
    if (is_later) latest = &row;
  }
  if (latest == nullptr) return Error{Errc::not_found, ""};
  if (running.size() == 1) return *running.front();
  if (running.empty() && ended == EndedTask::allowed && has_run(*latest)) return *latest;
  if (running.empty()) {
    return Error{Errc::not_found, fmt::format("no task of '{}' is running; the latest is '{}'", job,
                                              latest->key.task.value())};
  }
  std::string names;
  for (std::size_t i = 0; i < running.size() && i < named_max; ++i) {
    names += (i == 0 ? "" : ", ") + running[i]->key.task.value();
  }
  return Error{Errc::not_found, fmt::format("'{}' has {}; name one: {}{}", job,
                                            count_of(running.size(), "running task"), names,
                                            running.size() > named_max ? " ..." : "")};
}

// Finds "db.0", an instance of an ordered service.
const wire::TaskRow* find_task_of_instance(CliClient& client,
                                           const std::vector<wire::TaskRow>& rows,
                                           const std::string& name) {
  const auto instances = client.ask<wire::InstanceRows>(wire::GetInstances{});
  if (!instances) return nullptr;
  for (const wire::InstanceRow& instance : instances->rows) {
    if (!instance.index || fmt::format("{}.{}", instance.service, *instance.index) != name)
      continue;
    for (const wire::TaskRow& row : rows) {
      if (row.job && row.key.task.value() == instance.task) return &row;
    }
  }
  return nullptr;
}

}  // namespace

void add_task_name(CliCommand command, std::string& task, EndedTask ended) {
  const char* more = ended == EndedTask::allowed ? "; if none runs, its latest one" : "";
  command
      .option("task", task,
              std::string("The task's id, an instance (db.0), or the name of a job or service that "
                          "has one running "
                          "task") +
                  more)
      .not_empty()
      .required();
}

void add_container(CliCommand command, std::string& container) {
  command.option("-c,--container", container,
                 "One of the task's containers; default: the task's own command");
}

TaskKey task_key_of(const std::string& text) {
  const std::size_t slash = text.rfind('/');
  if (slash == std::string::npos) return {.framework = {}, .task = TaskId(text)};
  return {.framework = FrameworkId(text.substr(0, slash)), .task = TaskId(text.substr(slash + 1))};
}

Result<wire::TaskRow> find_task(CliClient& client, const std::string& name, EndedTask ended) {
  auto rows = client.ask<wire::TaskRows>(wire::GetTasks{.limit = 100'000});
  if (!rows) return std::move(rows).error();
  const TaskKey wanted = task_key_of(name);
  const wire::TaskRow* found = nullptr;
  std::vector<std::string> known;
  for (const auto& row : rows->rows) {
    known.push_back(row.key.task.value());
    const bool is_meant = row.key.task == wanted.task &&
                          (wanted.framework.empty() || row.key.framework == wanted.framework);
    if (is_meant && (found == nullptr || row.launched_at >= found->launched_at)) found = &row;
  }
  if (found == nullptr) {
    if (const auto* instance = find_task_of_instance(client, rows->rows, name)) return *instance;
    auto of_job = find_task_of_job(rows->rows, name, ended);
    if (of_job || !of_job.error().context.empty()) return of_job;
    const std::string meant = nearest(name, known);
    return Error{Errc::not_found, "no task is called '" + name + "'" +
                                      (meant.empty() ? "; `cluster tasks` lists them"
                                                     : "; did you mean '" + meant + "'?")};
  }
  if (!has_run(*found)) {
    return Error{Errc::not_found, "task '" + name + "' has not run yet" +
                                      (found->why.empty() ? "" : ": " + found->why)};
  }
  return *found;
}

}  // namespace cluster::app
