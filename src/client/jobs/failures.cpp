// `JobApi::failures`: finds failed tasks, and reads their last lines from the agents.
#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/lists/task_lists.hpp"
#include "api/model/task_counts.hpp"
#include "api/wire/file_messages.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/start.hpp"
#include "client/tasks/log_agent.hpp"
#include "client/tasks/output_text.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

using FailedRows = std::vector<wire::TaskRow>;

// This leaves time to fall back from a direct connection to the relay.
constexpr Duration last_lines_timeout = std::chrono::seconds(6);
constexpr std::uint32_t last_lines_size_max = 256 << 10;
constexpr int last_lines_reads_max = 128;
// A service's failure no longer counts when the instance has been running again for this long.
constexpr Duration recovered_after = std::chrono::minutes(10);

bool has_attempt_failed(const TaskStatus& status) {
  return (status.state == TaskState::failed && status.reason != "evicted") ||
         status.state == TaskState::error;
}

// A stage that has failed by itself without a failed task has reached its own limit.
bool has_stage_timed_out(const JobRecord& job, std::uint32_t number) {
  const StageRecord& stage = job.stages[number];
  if (stage.outcome != StageRecord::Outcome::failed) return false;
  return stage.cause == StageRecord::Cause::time_limit ||
         (stage.cause == StageRecord::Cause::none && count_tasks(job, number).failed == 0 &&
          job.spec.stages[number].settings.stage_time_max > Duration::zero());
}

// Returns the latest failed attempt of each task that has not succeeded since. An attempt that a
// time limit has interrupted counts as failed.
FailedRows failed_attempts_of(const JobRecord& job, const FailedRows& rows, WallTime now) {
  const bool is_service = job.spec.kind == JobKind::service;
  std::set<std::uint32_t> timed_out;
  for (std::uint32_t i = 0; i < job.stages.size(); ++i) {
    if (has_stage_timed_out(job, i)) timed_out.insert(i);
  }
  std::map<std::pair<std::uint32_t, std::uint32_t>, const wire::TaskRow*> latest;
  for (const wire::TaskRow& row : rows) {
    if (!row.job || row.agent.empty()) continue;
    const JobRef& ref = *row.job;
    if (ref.stage >= job.tasks.size() || ref.index >= job.tasks[ref.stage].size()) continue;
    const JobTask& task = job.tasks[ref.stage][ref.index];
    // The history may have tasks of a forgotten job with the same id.
    if (ref.attempt > task.attempt ||
        (ref.attempt == task.attempt && task.state == JobTask::State::launched))
      continue;
    const bool is_interrupted = row.status.state == TaskState::killed &&
                                timed_out.contains(ref.stage) && row.launched_at >= job.retried_at;
    const bool is_final =
        (task.state == JobTask::State::failed || is_interrupted) && task.attempt == ref.attempt;
    const bool has_recovered = task.state == JobTask::State::succeeded ||
                               (is_service && task.state == JobTask::State::launched &&
                                row.status.at + recovered_after < now);
    if (has_recovered || (!is_final && !has_attempt_failed(row.status))) continue;
    const wire::TaskRow*& known = latest[{ref.stage, ref.index}];
    if (known == nullptr || known->job->attempt < ref.attempt) known = &row;
  }
  FailedRows failed;
  for (const auto& [place, row] : latest) failed.push_back(*row);
  if (is_service && !failed.empty())
    return {*std::ranges::max_element(failed, {}, &wire::TaskRow::launched_at)};
  std::ranges::stable_partition(failed, [&](const wire::TaskRow& row) {
    const JobTask& task = job.tasks[row.job->stage][row.job->index];
    return task.state == JobTask::State::failed && is_wanted(task);  // A retry may leave some out.
  });
  return failed;
}

bool is_serving_version(const JobRecord& job) {
  return !job.spec.service.empty() && !is_terminal(job.state) && !job.tasks.empty() &&
         std::ranges::any_of(job.tasks.front(), is_wanted);
}

Op<FailedRows> find_failed_attempts(Call call, std::string name) {
  FailedRows failed;
  const wire::GetTask get{task_key_of(name)};
  auto task = co_await call.ask<wire::TaskAnswer>(get);
  if (task && has_attempt_failed(task->row.status)) failed.push_back(std::move(task->row));
  if (task) co_return failed;
  if (!is_lookup_miss(task.error())) co_return task.error();

  const auto jobs = co_await find_jobs(call, name, 1);
  if (!jobs) co_return jobs.error();
  for (auto job = jobs->rbegin(); job != jobs->rend(); ++job) {
    if (job != jobs->rbegin() && !is_serving_version(*job)) continue;
    if (job->state == JobState::succeeded) continue;
    const wire::SearchTasks list{.job = job->spec.id, .limit = all_ended_tasks};
    const auto tasks = co_await select_tasks(call, list);
    if (!tasks) co_return tasks.error();
    for (wire::TaskRow& row : failed_attempts_of(*job, tasks->rows, call.host().wall_now()))
      failed.push_back(std::move(row));
  }
  co_return failed;
}

Op<std::vector<std::string>> read_last_lines(Call call, admin::AgentTarget agent,
                                             wire::ReadTaskLog request) {
  const std::uint32_t count = request.lines;
  std::string text;
  for (int reads = 0; reads < last_lines_reads_max; ++reads) {
    const auto chunk = co_await call.ask_agent<wire::LogChunk>(agent, request, last_lines_timeout);
    if (!chunk) co_return chunk.error();
    text += chunk->data.view();
    if (chunk->ended || chunk->data.empty()) co_return last_lines_of(text, count);
    if (text.size() > last_lines_size_max) text.erase(0, text.size() - last_lines_size_max);
    request.lines = 0;
    request.offset = chunk->offset + chunk->data.size();
  }
  co_return Error{Errc::truncated, "the lines are too long"};
}

Op<FailedTask> describe_failed_attempt(Call call, wire::TaskRow row, std::uint32_t lines) {
  FailedTask failure{.task = operators::info_of(row)};
  if (lines == 0) co_return failure;
  if (row.is_agent_gone && row.holder.empty()) failure.problem = "its agent was removed";
  wire::ReadTaskLog request{.framework = row.key.framework,
                            .task = row.key.task,
                            .size_max = last_lines_size_max,
                            .lines = lines,
                            .container = failed_container(failure.task)};
  const admin::AgentTarget agent = log_agent_of(row);
  for (int stream = 0; stream < 2 && failure.problem.empty(); ++stream) {
    request.standard_error = stream == 0;
    auto read = co_await read_last_lines(call, agent, request);
    if (read) {
      (request.standard_error ? failure.standard_error : failure.standard_output) =
          *std::move(read);
    } else if (row.status.exit || read.error().code != Errc::not_found) {  // Else it never began.
      failure.problem =
          read.error().context.empty() ? read.error().message() : read.error().context;
    }
  }
  co_return failure;
}

Op<std::vector<FailedTask>> list_failures(Call call, std::string name, FailureOptions options) {
  if (options.tasks_max > 100 || options.lines > 1000) {
    co_return Error{Errc::invalid_argument,
                    "tasks_max is at most 100, and lines at most 1000; `logs` reads more"};
  }
  const auto rows = co_await find_failed_attempts(call, name);
  if (!rows) co_return rows.error();
  std::vector<Op<FailedTask>> reads;  // They overlap, so silent agents cost one timeout.
  for (std::size_t i = 0; i < rows->size() && i < options.tasks_max; ++i)
    reads.push_back(describe_failed_attempt(call, (*rows)[i], options.lines));
  std::vector<FailedTask> failures;
  for (Op<FailedTask>& read : reads) {
    auto failure = co_await read;
    if (!failure) co_return failure.error();
    failures.push_back(*std::move(failure));
  }
  if (auto ended = call.ended()) co_return *ended;
  co_return failures;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<FailedTask>> Client::JobApi::failures(std::string name,
                                                     FailureOptions options) const {
  name = calls::qualified_task(client_.project_, name);
  return calls::start(client_, calls::list_failures, std::move(name), options);
}

}  // namespace cluster
