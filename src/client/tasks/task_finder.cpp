#include "client/tasks/task_finder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/framework_names.hpp"
#include "client/lookups/missing_feature.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// Finds "db.0", an instance of an ordered service.
Op<wire::TaskAnswer> find_task_of_instance(Call call, std::string name) {
  const Error none = reasons::not_found("task", name);
  const std::size_t dot = name.find_last_not_of("0123456789");
  if (dot == 0 || dot == std::string::npos || name[dot] != '.') co_return none;
  const wire::GetInstances list{.service = name.substr(0, dot)};
  const auto instances = co_await call.ask<wire::InstanceRows>(list);
  if (!instances) co_return instances.error();
  for (const wire::InstanceRow& instance : instances->rows) {
    if (!instance.index || fmt::format("{}.{}", instance.service, *instance.index) != name)
      continue;
    const wire::GetTask get{{jobs_framework(), TaskId(instance.task)}};
    co_return co_await call.ask<wire::TaskAnswer>(get);
  }
  co_return none;
}

// Gives the rows of several pages the order of one: waiting, running, and the latest ended first.
void order_task_pages(std::vector<wire::TaskRow>& rows) {
  const auto ended = std::ranges::stable_partition(
      rows, [](const wire::TaskRow& row) { return !is_terminal(row.status.state); });
  std::stable_partition(rows.begin(), ended.begin(),
                        [](const wire::TaskRow& row) { return row.agent.empty(); });
  std::ranges::stable_sort(ended, std::ranges::greater(),
                           [](const wire::TaskRow& row) { return row.status.at; });
}

}  // namespace

Op<wire::TaskRows> select_tasks(Call call, wire::SearchTasks request) {
  auto all = co_await join_task_pages(call, request);
  if (!all) co_return all.error();
  co_return wire::TaskRows{std::move(all->rows)};
}

Op<wire::TaskPage> join_task_pages(Call call, wire::SearchTasks request) {
  wire::TaskPage all;
  for (;;) {
    auto page = co_await call.ask<wire::TaskPage>(request);
    if (!page) co_return page.error();
    std::ranges::move(page->rows, std::back_inserter(all.rows));
    all.omitted += page->omitted;
    if (!page->last) break;
    request.after = page->last;
  }
  if (request.after) order_task_pages(all.rows);
  co_return all;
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
  if (!one && is_lookup_miss(one.error())) one = co_await find_task_of_instance(call, name);
  if (one) co_return std::move(one->row);
  if (!is_lookup_miss(one.error())) co_return one.error();

  const wire::ResolveTask request{.name = name, .may_have_ended = ended == EndedTask::allowed};
  const auto tasks = co_await call.ask<wire::TaskRows>(request);
  if (!tasks) co_return tasks.error();
  if (tasks->rows.empty()) co_return Error{Errc::protocol, "the response has no task"};
  co_return tasks->rows.front();
}

Op<wire::TaskRow> find_task(Call call, std::string name, EndedTask ended) {
  auto row = co_await look_up_task(call, name, ended);
  if (!row || !row->agent.empty()) co_return row;
  const std::string why = row->why.empty() ? "" : ": " + row->why;
  co_return Error{Errc::not_found, "task '" + name + "' has not run yet" + why};
}

bool is_unknown_task(const Error& error) {
  return error.reason == reasons::no_such_object && error.reason.value("kind") == "task";
}

}  // namespace cluster::calls
