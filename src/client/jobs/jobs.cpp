// The calls that list, watch, stop, hold and retry jobs.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "api/lists/job_lists.hpp"
#include "api/lists/job_search.hpp"
#include "api/model/job_graph.hpp"
#include "api/model/job_memory.hpp"
#include "api/model/job_network.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/jobs/waiting.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

// Unlike `select_jobs`, it keeps the records of only one page, because their stages are large.
Op<JobSearch> select_job_infos(Call call, wire::SearchJobs request) {
  JobSearch all;
  do {
    const auto page = co_await call.ask<wire::FoundJobs>(request);
    if (!page) co_return page.error();
    for (const JobRecord& job : page->jobs) all.jobs.push_back(operators::info_of(job));
    all.omitted = page->omitted;
    request.first = page->next;
  } while (!request.first.empty());
  std::ranges::stable_sort(all.jobs, {}, &JobInfo::submitted_at);
  co_return all;
}

Op<std::vector<JobInfo>> list_jobs(Call call) {
  const wire::SearchJobs request{.project = call.project()};
  auto found = co_await select_job_infos(call, request);
  if (!found) co_return found.error();
  co_return std::move(found->jobs);
}

Op<JobSearch> list_matching_jobs(Call call, JobSearchOptions options) {
  if (const auto checked = operators::check_job_search(options); !checked)
    co_return checked.error();
  const wire::SearchJobs request{.filter = std::move(options), .project = call.project()};
  co_return co_await select_job_infos(call, request);
}

Op<std::vector<JobInfo>> list_named_jobs(Call call, std::string name) {
  const auto found = co_await find_jobs(call, name, UINT32_MAX);
  if (!found) co_return found.error();
  std::vector<JobInfo> jobs;
  for (const JobRecord& job : *found) jobs.push_back(operators::info_of(job));
  co_return jobs;
}

Op<JobInfo> get_job(Call call, std::string name, JobOptions options) {
  auto found = co_await find_whole_job(call, name);
  if (!found) co_return found.error();
  co_return co_await describe_job(call, *std::move(found), options);
}

bool is_job_settled(const JobRecord& job) {
  if (job.spec.kind != JobKind::service || job.state != JobState::active)
    return is_terminal(job.state);
  const JobCount count = operators::count_tasks(job);
  return count.launched == count.total;
}

// Yields an empty text if tasks wait only for the job's other stages.
Op<std::string> ask_why_job_waits(Call call, JobId job) {
  const wire::SearchTasks get{.job = job, .ended = false};
  const auto tasks = co_await select_tasks(call, get);
  if (!tasks) co_return tasks.error();
  for (const wire::TaskRow& row : tasks->rows) {
    if (!row.agent.empty() || row.why.empty()) continue;
    const TypedReason reason = wire::typed_reason_of(row);
    if (reason != reasons::stage_pending && reason != reasons::launching) co_return row.why;
  }
  co_return std::string();
}

// A read costs the leader time in proportion to the job's size. With this interval between reads,
// a watch takes the same part of that time at any size.
Duration interval_between_reads(const JobRecord& job) {
  constexpr std::int64_t bytes_per_millisecond = 2500;
  constexpr std::int64_t milliseconds_max = 30'000;
  return std::chrono::milliseconds(
      std::min(memory_of_job(job) / bytes_per_millisecond, milliseconds_max));
}

class JobWatch final : public Source<JobInfo> {
 public:
  JobWatch(std::string name, bool skips_progress)
      : name_(std::move(name)), skips_progress_(skips_progress) {}

  Op<std::optional<JobInfo>> next(Call call) override {
    while (!is_settled_) {
      auto job = co_await read(call);
      if (!job) {
        const auto paused = co_await pause_after(call, job.error());
        if (!paused) co_return paused.error();
        continue;
      }
      id_ = job->spec.id;
      const bool is_settled = is_job_settled(*job);
      const bool has_changed = job->revision != revision_;
      is_stalled_ = !has_changed && !is_pausing_;
      interval_ = interval_between_reads(*job);
      is_pausing_ = has_changed && interval_ >= pause_min;
      std::string why;
      if (is_stalled_ && !skips_progress_ && operators::count_tasks(*job).waiting > 0) {
        const auto asked = co_await ask_why_job_waits(call, id_);
        why = asked ? *asked : why_;
      }
      if (!is_settled && (skips_progress_ || (!has_changed && (!is_stalled_ || why == why_)))) {
        revision_ = job->revision;
        continue;
      }
      // The history of the tasks is large, so only the last value has the reasons of failures.
      Result<JobInfo> info = operators::details_of(*job, JobOptions());
      if (is_settled) info = co_await describe_job(call, *std::move(job), JobOptions());
      if (!info) co_return info.error();
      info->why_waiting = why_ = why;
      revision_ = info->revision;
      is_settled_ = is_settled;
      co_return std::optional(*std::move(info));
    }
    co_return std::optional<JobInfo>();
  }

 private:
  static constexpr Duration pause_min = std::chrono::milliseconds(20);

  Op<JobRecord> read(Call call) const {
    if (id_.empty()) co_return co_await find_whole_job(call, name_);
    const Duration patience = std::chrono::seconds(is_stalled_ || skips_progress_ ? 5 : 2);
    const wire::GetJob get{.job = id_,
                           .after = revision_,
                           .wait = is_pausing_ ? interval_ : std::max(patience, interval_),
                           .until_end = is_pausing_};
    auto answer = co_await call.ask<wire::JobAnswer>(get);
    if (!answer) co_return answer.error();
    co_return std::move(answer->job);
  }

  const std::string name_;
  const bool skips_progress_;
  JobId id_;  // The name is resolved once, so a later job with that name is not mistaken for it.
  std::uint64_t revision_ = 0;
  std::string why_;
  Duration interval_{};
  bool is_pausing_ = false;  // The next read waits for `interval_`, unless the job ends.
  bool is_stalled_ = false;
  bool is_settled_ = false;
};

Op<JobInfo> wait_for_job(Call call, JobHandle job) {
  JobWatch watch(std::move(job.id), true);
  auto last = co_await watch.next(call);
  if (!last) co_return last.error();
  co_return std::move(**last);
}

Result<JobHandle> job_to_stop(const std::vector<JobRecord>& jobs, const std::string& name) {
  std::vector<std::string> active;
  for (const JobRecord& job : jobs) {
    if (!is_terminal(job.state)) active.push_back(job.spec.id.value());
  }
  if (active.size() <= 1)
    return JobHandle{active.empty() ? jobs.back().spec.id.value() : active.front()};
  return Error{Errc::invalid_argument,
               fmt::format("several jobs are called '{}'; name one by its id: {}", name,
                           fmt::join(active, ", "))};
}

Op<JobHandle> stop_named_job(Call call, std::string name, bool skips_cleanup,
                             ChangeOptions options) {
  const CallKey key =
      call_key(options.idempotency_key, skips_cleanup ? "abort_job" : "stop_job", name);
  const auto first = co_await recall(call, key);
  if (auto earlier = earlier_result<JobHandle>(first)) co_return *std::move(earlier);
  Result<JobHandle> handle = JobHandle{name};
  if (!call.is_literal()) {
    const auto jobs = co_await find_jobs(call, name);
    handle = jobs ? job_to_stop(*jobs, name) : jobs.error();
  }
  if (!handle) co_return handle;
  if (skips_cleanup) {
    const wire::AbortJobRequest request{.job = JobId(handle->id)};
    co_return co_await commit_with_result(call, request, options, key, *handle);
  }
  const wire::StopJobRequest stop{.job = JobId(handle->id)};
  co_return co_await commit_with_result(call, stop, options, key, *handle);
}

// `change.job` is an id or a name.
Op<JobHandle> pace_named_job(Call call, PaceJob change, ChangeOptions options) {
  const std::string name = change.job.value();
  const CallKey key = call_key(options.idempotency_key, "pace_job", name,
                               static_cast<int>(change.action), change.stage, change.running_max);
  const auto first = co_await recall(call, key);
  if (auto earlier = earlier_result<JobHandle>(first)) co_return *std::move(earlier);
  const auto jobs = co_await find_jobs(call, name);
  const Result<JobHandle> handle = jobs ? job_to_stop(*jobs, name) : jobs.error();
  if (!handle) co_return handle.error();
  change.job = JobId(handle->id);
  const wire::PaceJobRequest request{change};
  co_return co_await commit_with_result(call, request, options, key, *handle);
}

Op<void> change_network_of_job(Call call, wire::SetJobNetwork request) {
  co_return co_await call.change<void>(request, ChangeOptions());
}

Op<JobHandle> retry_named_job(Call call, std::string name, StageOptions from,
                              ChangeOptions options) {
  const CallKey key = call_key(options.idempotency_key, "retry_job", name, from.stage);
  const auto first = co_await recall(call, key);
  if (auto earlier = earlier_result<JobHandle>(first)) co_return *std::move(earlier);
  JobRecord job;
  job.spec.id = JobId(name);
  if (!call.is_literal()) {
    auto jobs = co_await find_jobs(call, name);
    if (!jobs) co_return jobs.error();
    job = std::move(jobs->back());
  }
  for (const std::string& named : stages_in_list(from.stage)) {
    const auto stage = find_stage(job.spec, named);
    if (!stage && !call.is_literal()) co_return stage.error();
  }
  JobHandle handle{.id = job.spec.id.value()};
  const wire::RetryJobRequest retry{.job = job.spec.id, .stage = from.stage};
  auto done = co_await commit_with_result(call, retry, options, key, handle);
  if (done) co_return done;
  const Errc code = done.error().code;
  if (!is_terminal(job.state) || code == Errc::conflict || code == Errc::permission)
    co_return done.error();
  // Masters without idempotency keys refuse a request that is repeated after a failover.
  const wire::GetJob get{.job = job.spec.id};
  const auto now = co_await call.ask<wire::JobAnswer>(get);
  if (!now || is_terminal(now->job.state)) co_return done.error();
  co_return handle;
}

}  // namespace

}  // namespace cluster::calls

namespace cluster {

Op<std::vector<JobInfo>> Client::JobApi::list() const {
  return calls::start(client_, calls::list_jobs);
}

Op<JobSearch> Client::JobApi::search(JobSearchOptions options) const {
  options.name = qualified_name(client_.project_, options.name);
  return calls::start(client_, calls::list_matching_jobs, std::move(options));
}

Op<std::vector<JobInfo>> Client::JobApi::find(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::list_named_jobs, std::move(name));
}

Op<JobInfo> Client::JobApi::get(std::string name, JobOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::get_job, std::move(name), options);
}

Op<JobInfo> Client::JobApi::wait(JobHandle job) const {
  return calls::start(client_, calls::wait_for_job, std::move(job));
}

Stream<JobInfo> Client::JobApi::watch(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::stream<JobInfo>(client_, std::make_shared<calls::JobWatch>(std::move(name), false));
}

Op<JobHandle> Client::JobApi::stop(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::stop_named_job, std::move(name), false, std::move(options));
}

Op<JobHandle> Client::JobApi::abort(std::string id, ChangeOptions options) const {
  id = qualified_name(client_.project_, id);
  return calls::start(client_, calls::stop_named_job, std::move(id), true, std::move(options));
}

Op<void> Client::JobApi::change_network(std::string id, JobNetwork network) const {
  return calls::start(client_, calls::change_network_of_job,
                      wire::SetJobNetwork{JobId(qualified_name(client_.project_, id)),
                                          to_json(JobNetworkRecord{std::move(network)})});
}

Op<JobHandle> Client::JobApi::hold(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::pace_named_job, PaceJob{JobId(name), PaceJob::Action::hold},
                      std::move(options));
}

Op<JobHandle> Client::JobApi::resume(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::pace_named_job, PaceJob{JobId(name), PaceJob::Action::resume},
                      std::move(options));
}

Op<JobHandle> Client::JobApi::throttle(std::string name, std::uint32_t running_max, StageOptions of,
                                       ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(
      client_, calls::pace_named_job,
      PaceJob{JobId(name), PaceJob::Action::throttle, std::move(of.stage), running_max},
      std::move(options));
}

Op<JobHandle> Client::JobApi::retry(std::string name, StageOptions from,
                                    ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::retry_named_job, std::move(name), std::move(from),
                      std::move(options));
}

}  // namespace cluster
