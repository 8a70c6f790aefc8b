#include "client/tasks/log_target.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/rules.hpp"

namespace cluster::calls {
namespace {

constexpr Duration log_poll_interval = std::chrono::milliseconds(500);
// Reasons for waiting and addresses of agents change without a new revision of the job.
constexpr Duration log_job_wait = std::chrono::seconds(2);
// A job with many tasks changes all the time, and its list is expensive.
constexpr Duration log_pause_per_task = std::chrono::microseconds(200);

Result<LogTasks> log_tasks_of(const JobRecord& job, wire::TaskRows rows, const std::string& stage) {
  LogTasks tasks{.rows = std::move(rows.rows),
                 .is_service = job.spec.kind == JobKind::service,
                 .is_final = is_terminal(job.state)};
  std::optional<std::size_t> only;
  if (!stage.empty()) {
    const auto found = find_stage(job.spec, stage);
    if (!found) return found.error();
    only = *found;
    std::erase_if(tasks.rows,
                  [&](const wire::TaskRow& row) { return !row.job || row.job->stage != *found; });
  }
  for (std::size_t i = 0; i < job.tasks.size() && !tasks.is_service; ++i) {
    if (only && only != i) continue;
    job.tasks[i].for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
      if (task.exit || task.state == JobTask::State::succeeded) tasks.launched += count;
    });
  }
  return tasks;
}

// "db.1" may be an instance or a version of a service. As in other calls, the instance comes first.
bool may_be_instance(const JobRecord& job) {
  return !job.spec.stages.empty() && job.spec.stages.front().settings.ordered;
}

}  // namespace

Op<void> LogTarget::resolve(Call call) {
  if (rules::is_scoped_id(name_)) {
    const wire::GetJob get_job{.job = JobId(name_)};
    const auto job = co_await call.ask<wire::JobAnswer>(get_job);
    if (!job && !is_lookup_miss(job.error())) co_return job.error();
    kind_ = Kind::job;
    job_ = get_job.job;
    if (job && !may_be_instance(job->job)) co_return Result<void>();

    const wire::GetServices get_service{.name = name_};
    const auto service = co_await call.ask<wire::ServiceRows>(get_service);
    if (!service && !is_lookup_miss(service.error())) co_return service.error();
    kind_ = Kind::service;
    if (service && !service->rows.empty()) co_return Result<void>();

    const wire::GetSchedules get_schedule{.name = name_};
    const auto schedule = co_await call.ask<wire::ScheduleRows>(get_schedule);
    if (!schedule && !is_lookup_miss(schedule.error())) co_return schedule.error();
    kind_ = Kind::schedule;
    if (schedule && !schedule->rows.empty()) co_return Result<void>();
  }
  const auto task = co_await look_up_task(call, name_, EndedTask::allowed);
  if (!task && task.error().code != Errc::not_found) co_return task.error();
  kind_ = Kind::task;
  if (task) {
    task_ = task->key;
    const bool is_instance = task->job && name_.ends_with(fmt::format(".{}", task->job->index));
    if (task_.task == task_key_of(name_).task || is_instance) co_return Result<void>();
  }
  auto named = co_await resolve_job_name(call);
  if (named || named.error().code != Errc::not_found) co_return named;
  if (!task) co_return task.error();
  co_return Result<void>();
}

Op<void> LogTarget::resolve_job_name(Call call) {
  const auto jobs = co_await find_jobs(call, name_);
  if (!jobs) co_return jobs.error();
  kind_ = Kind::job;
  job_ = jobs->back().spec.id;
  bool is_active = false;
  for (const JobRecord& job : *jobs) {
    if (is_terminal(job.state)) continue;
    if (std::exchange(is_active, true)) {
      co_return Error{
          Errc::invalid_argument,
          fmt::format("several jobs are called '{}'; name one by its id, such as {} or {}", name_,
                      job_.value(), job.spec.id.value())};
    }
    job_ = job.spec.id;
  }
  co_return Result<void>();
}

Op<LogTasks> LogTarget::next_tasks(Call call) {
  const Duration pause = std::exchange(pause_, log_poll_interval);
  if (pause > Duration()) {
    const auto slept = co_await call.sleep(pause);
    if (!slept) co_return slept.error();
  }
  if (kind_ == Kind::schedule) {
    const wire::GetSchedules request{.name = name_};
    const auto schedule = co_await call.ask<wire::ScheduleRows>(request);
    if (!schedule) co_return schedule.error();
    if (schedule->rows.empty())
      co_return Error{Errc::not_found, "the schedule " + name_ + " was removed"};
    const std::vector<std::string>& runs = schedule->rows.front().record.runs;
    if (runs.empty()) co_return LogTasks();
    kind_ = Kind::job;
    job_ = JobId(runs.back());
  }
  if (kind_ == Kind::job) co_return co_await tasks_of_job(call);
  if (!stage_.empty())
    co_return Error{Errc::invalid_argument, name_ + " is no job, so it has no stages"};
  if (kind_ == Kind::service) co_return co_await tasks_of_service(call);
  const wire::GetTask request{task_};
  auto task = co_await call.ask<wire::TaskAnswer>(request);
  if (!task) co_return task.error();
  LogTasks tasks{.is_final = !task->row.agent.empty() || is_terminal(task->row.status.state)};
  tasks.rows.push_back(std::move(task->row));
  co_return tasks;
}

// The job is read first: if it has ended, the list that follows is complete.
Op<LogTasks> LogTarget::tasks_of_job(Call call) {
  const wire::GetJob get{.job = job_, .after = revision_, .wait = log_job_wait};
  const auto job = co_await call.ask<wire::JobAnswer>(get);
  if (!job) co_return job.error();
  const wire::SearchTasks list{.job = job_, .limit = all_ended_tasks};
  auto rows = co_await select_tasks(call, list);
  if (!rows) co_return rows.error();
  revision_ = job->job.revision;
  pause_ = log_pause_per_task * std::ssize(rows->rows);
  co_return log_tasks_of(job->job, *std::move(rows), stage_);
}

Op<LogTasks> LogTarget::tasks_of_service(Call call) {
  const wire::GetServices get{.name = name_};
  const auto services = co_await call.ask<wire::ServiceRows>(get);
  if (!services) co_return services.error();
  LogTasks tasks{.is_service = true, .is_final = services->rows.empty()};
  if (tasks.is_final) co_return tasks;
  const wire::ServiceRow& service = services->rows.front();
  std::set<std::string> idle;
  if (service.revision == revision_) idle = idle_jobs_;
  for (const ServiceVersion& version : service.record.versions) {
    if (version.job.empty() || idle.contains(version.job)) continue;
    const wire::SearchTasks list{.job = JobId(version.job), .limit = all_ended_tasks};
    auto rows = co_await select_tasks(call, list);
    if (!rows) co_return rows.error();
    bool is_idle = version.number != service.record.current && !is_deploying(service.record);
    for (wire::TaskRow& row : rows->rows) {
      is_idle = is_idle && is_terminal(row.status.state);
      tasks.rows.push_back(std::move(row));
    }
    if (is_idle) idle.insert(version.job);
  }
  revision_ = service.revision;
  idle_jobs_ = std::move(idle);
  pause_ += log_pause_per_task * std::ssize(tasks.rows);
  co_return tasks;
}

}  // namespace cluster::calls
