// The calls of `Client` that list, describe, kill and measure tasks.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "api/lists/task_lists.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/reasons/statement.hpp"
#include "base/task/app_task_id.hpp"
#include "base/task/framework_names.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"
#include "client/steps/on_thread.hpp"
#include "client/tasks/agent_poll.hpp"
#include "client/tasks/stranded_tasks.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

constexpr Duration task_poll_interval_max = std::chrono::seconds(1);
// This leaves time to fall back from a direct connection to the relay.
constexpr Duration usage_timeout_max = std::chrono::seconds(6);

void keep_latest_ended(std::vector<wire::TaskRow>& rows, std::size_t ended_max) {
  std::set<std::pair<WallTime, TaskKey>> latest;
  for (const wire::TaskRow& row : rows) {
    if (is_terminal(row.status.state)) latest.emplace(row.status.at, row.key);
    if (latest.size() > ended_max) latest.erase(latest.begin());
  }
  std::erase_if(rows, [&](const wire::TaskRow& row) {
    return is_terminal(row.status.state) && !latest.contains({row.status.at, row.key});
  });
}

Error truncated_queue(const wire::TaskPage& found) {
  const auto listed = static_cast<std::uint64_t>(std::ranges::count_if(
      found.rows, [](const wire::TaskRow& row) { return row.agent.empty(); }));
  return Error{Errc::truncated,
               fmt::format("only {} of {} waiting tasks are listed; `cluster jobs` counts them all",
                           listed, listed + found.omitted)};
}

Op<std::vector<TaskInfo>> tasks_call(Call call, TaskListOptions options) {
  const std::uint32_t ended_max = options.ended_max.value_or(all_ended_tasks);
  wire::SearchTasks request{
      .job = JobId(options.job), .ended = !options.open_only, .limit = ended_max};
  std::vector<TaskInfo> tasks;
  const auto add = [&](const wire::TaskPage& found) -> Result<void> {
    if (found.omitted > 0 && !options.allow_missing) return truncated_queue(found);
    tasks.reserve(tasks.size() + found.rows.size());
    for (const wire::TaskRow& row : found.rows) tasks.push_back(operators::info_of(row));
    return {};
  };
  const bool is_scoped = options.job.empty() && !call.project().empty();
  if (is_scoped) request.project = call.project();
  auto by_id = co_await join_task_pages(call, request);
  if (!by_id) co_return by_id.error();
  if (is_scoped) keep_latest_ended(by_id->rows, ended_max);
  if (auto added = add(*by_id); !added) co_return added.error();
  if (!tasks.empty() || options.job.empty()) co_return tasks;
  const std::uint32_t jobs_max = options.open_only ? 1 : std::max(ended_max, 1000U);
  // The versions of a service are jobs with the same name.
  const auto jobs = co_await find_jobs(call, options.job, jobs_max);
  if (!jobs) co_return jobs.error();
  for (const JobRecord& job : *jobs) {
    request.job = job.spec.id;
    const auto found = co_await join_task_pages(call, request);
    if (!found) co_return found.error();
    if (auto added = add(*found); !added) co_return added.error();
  }
  co_return tasks;
}

Op<TaskDescription> task_call(Call call, std::string name) {
  wire::GetTask request{task_key_of(name)};
  auto task = co_await call.ask<wire::TaskAnswer>(request);
  if (!task && task.error().code == Errc::not_found) {
    const auto row = co_await look_up_task(call, name, EndedTask::allowed);
    if (!row && is_unknown_task(row.error())) {
      co_return reasons::reworded(task.error(),
                                  task.error().context + "; `cluster tasks` lists them");
    }
    if (!row) co_return row.error();
    request.task = row->key;
    task = co_await call.ask<wire::TaskAnswer>(request);
  }
  if (!task) co_return task.error();
  co_return operators::description_of(*task);
}

Op<TaskInfo> kill_task_call(Call call, std::string id, ChangeOptions options) {
  const CallKey key = call_key(options.idempotency_key, "kill_task", id).step("result");
  const auto first = co_await recall(call, key);
  if (auto earlier = earlier_result<TaskInfo>(first)) co_return *std::move(earlier);
  wire::GetTask get{task_key_of(id)};
  if (id.find("-main-") != std::string::npos) {  // Marathon's API may have shown this id.
    const auto row = co_await look_up_task(call, id, EndedTask::allowed);
    if (row && row->job && app_task_id(row->key.task) == id) get.task = row->key;
  }
  const wire::KillTaskRequest request{.framework = get.task.framework, .task = get.task.task};
  const auto killed = co_await call.change<void>(request, options);
  if (!killed) co_return killed.error();
  const auto task = co_await call.ask<wire::TaskAnswer>(get);
  // The kill has succeeded, even if the caller cannot see the task.
  TaskInfo info{.id = request.task.value(),
                .framework = request.framework.value(),
                .state = TaskState::killing};
  if (task) info = operators::description_of(*task).info;
  co_return co_await keep_result(call, key, info);
}

Op<TaskInfo> wait_task_call(Call call, TaskInfo wanted) {
  const wire::GetTask request{{FrameworkId(wanted.framework), TaskId(wanted.id)}};
  for (Duration pause = std::chrono::milliseconds(20);;
       pause = std::min(pause * 2, task_poll_interval_max)) {
    const auto task = co_await call.ask<wire::TaskAnswer>(request);
    if (task && is_terminal(task->row.status.state))
      co_return operators::description_of(*task).info;
    if (!task && task.error().code != Errc::no_leader) co_return task.error();
    const auto slept = co_await call.sleep(pause);
    if (!slept) co_return slept.error();
  }
}

Op<UsageReport> usage_call(Call call, UsageOptions options) {
  std::set<JobId> jobs;
  if (!options.job.empty()) {
    const auto found = co_await find_jobs(call, options.job);
    if (!found && found.error().code != Errc::not_found) co_return found.error();
    jobs.insert(JobId(options.job));
    if (found) {
      for (const JobRecord& job : *found) jobs.insert(job.spec.id);
    }
  }
  const wire::GetUsage request;
  auto poll = co_await poll_agents(call, request, std::min(call.timeout(), usage_timeout_max), "");
  if (!poll) co_return poll.error();
  if (poll->failure) co_return *poll->failure;
  UsageReport report{.skipped = std::move(poll->skipped)};
  report.skipped.insert(report.skipped.end(), poll->absent.begin(), poll->absent.end());
  for (AgentPoll::Entry& entry : poll->entries) {
    auto usage = admin::expect<wire::UsageRows>(std::move(entry.response));
    if (!usage) co_return usage.error();
    std::erase_if(usage->rows, [&](const TaskUsage& task) {
      return jobs.empty()
                 ? !call.shows(name_in_framework(task.framework.value(), task.task.value()))
                 : !jobs.contains(task.job);
    });
    report.agents.push_back({entry.agent.id.value(), entry.agent.hostname, std::move(usage->rows)});
  }
  co_return report;
}

Result<std::vector<TaskInfo>> stranded_tasks_call(const Call& call, const Client& client,
                                                  const TaskListOptions& options) {
  return find_stranded_tasks(client.with_project(call.project()), options);
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<TaskInfo>> Client::TaskApi::list(TaskListOptions options) const {
  if (options.stranded_only) {
    return calls::start_on_thread(
        client_, calls::stranded_tasks_call,
        ClientAccess::borrow(client_, client_.options_.cancel).with(client_.options_),
        std::move(options));
  }
  options.job = qualified_name(client_.project_, options.job);
  return calls::start(client_, calls::tasks_call, std::move(options));
}

Op<TaskDescription> Client::TaskApi::get(std::string task) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::task_call, std::move(task));
}

Op<TaskInfo> Client::TaskApi::kill(std::string id, ChangeOptions options) const {
  id = calls::qualified_task(client_.project_, id);
  return calls::start(client_, calls::kill_task_call, std::move(id), std::move(options));
}

Op<TaskInfo> Client::TaskApi::wait(TaskInfo task) const {
  return calls::start(client_, calls::wait_task_call, std::move(task));
}

Op<UsageReport> Client::MonitoringApi::usage(UsageOptions options) const {
  options.job = qualified_name(client_.project_, options.job);
  return calls::start(client_, calls::usage_call, std::move(options));
}

}  // namespace cluster
