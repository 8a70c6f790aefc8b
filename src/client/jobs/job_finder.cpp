#include "client/jobs/job_finder.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/lists/job_lists.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/jobs/job_outcome.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

// Such jobs are requested without the list of all. Names are not, because a refusal is audited.
bool looks_like_job_id(const std::string& text) {
  constexpr std::size_t digits_min = 8;
  const std::size_t dash = text.find_last_not_of("0123456789abcdef");
  const std::size_t dot = text.find_last_not_of("0123456789TZ");
  return rules::is_scoped_id(text) &&
         ((dash != text.npos && text[dash] == '-' && text.size() - dash > digits_min) ||
          (dot != text.npos && text[dot] == '.'));
}

Error unknown_job_error(const std::vector<JobRecord>& jobs, const std::string& wanted) {
  std::vector<std::string> known;
  for (const JobRecord& job : jobs) {
    known.push_back(job.spec.id.value());
    known.push_back(job.spec.name);
  }
  const std::string meant = nearest(wanted, known);
  return reasons::not_found(
      "job", wanted,
      "no job has the id or the name '" + wanted + "'" +
          (meant.empty() ? "; `cluster jobs` lists them" : "; did you mean '" + meant + "'?"));
}

}  // namespace

Op<wire::FoundJobs> select_jobs(Call call, wire::SearchJobs request) {
  wire::FoundJobs all;
  for (;;) {
    auto page = co_await call.ask<wire::FoundJobs>(request);
    if (!page) co_return page;
    std::ranges::move(page->jobs, std::back_inserter(all.jobs));
    all.omitted = page->omitted;
    if (page->next.empty()) break;
    request.first = page->next;
  }
  std::ranges::stable_sort(all.jobs, {}, &JobRecord::submitted_at);
  co_return all;
}

Op<wire::FoundJobs> jobs_in_scope(const Call& call) {
  return select_jobs(call, {.project = call.project()});
}

// Unlike `ended_max`, this filter spares the leader counting the omitted jobs for each page.
Op<wire::FoundJobs> open_jobs(const Call& call) {
  return select_jobs(call, {.filter = {.since = WallTime::max()}});
}

Op<std::vector<JobRecord>> find_jobs(Call call, std::string wanted, std::uint32_t ended_max) {
  if (looks_like_job_id(wanted)) {
    const wire::GetJob get{.job = JobId(wanted)};
    auto one = co_await call.ask<wire::JobAnswer>(get);
    if (one) co_return std::vector<JobRecord>(1, one->job);
    if (!is_lookup_miss(one.error())) co_return one.error();
  }
  const wire::SearchJobs by_name{.filter = {.name = wanted, .ended_max = ended_max}};
  auto named = co_await select_jobs(call, by_name);
  if (!named) co_return named.error();
  if (!wanted.empty() && !named->jobs.empty()) co_return std::move(named->jobs);
  const wire::SearchJobs recent{.filter = {.limit = 1000, .ended_max = 200}};
  const auto others = co_await select_jobs(call, recent);
  if (!others) co_return others.error();
  co_return unknown_job_error(others->jobs, wanted);
}

Op<JobRecord> find_whole_job(Call call, std::string wanted) {
  auto jobs = co_await find_jobs(call, wanted, 1);
  if (!jobs) co_return jobs.error();
  const wire::GetJob get{.job = jobs->back().spec.id};
  if (get.job.value() == wanted && looks_like_job_id(wanted)) co_return std::move(jobs->back());
  auto answer = co_await call.ask<wire::JobAnswer>(get);
  if (!answer) co_return answer.error();
  co_return std::move(answer->job);
}

Op<JobInfo> describe_job(Call call, JobRecord job, JobOptions options) {
  JobInfo info = operators::details_of(job, options);
  std::vector<wire::TaskRow> history;
  if (info.counts.failed > 0 || (is_terminal(job.state) && job.state != JobState::succeeded)) {
    const wire::SearchTasks get{.job = job.spec.id, .limit = all_ended_tasks};
    auto tasks = co_await select_tasks(call, get);
    if (tasks) history = std::move(tasks->rows);
    if (auto ended = call.ended()) co_return *ended;
  }
  add_outcome(info, job, history, options);
  co_return info;
}

Result<std::size_t> find_stage(const JobSpec& job, const std::string& name) {
  std::vector<std::string> names;
  std::string all;
  for (const StageSpec& stage : job.stages) {
    if (stage.name == name) return names.size();
    names.push_back(stage.name);
    all += (all.empty() ? "" : ", ") + stage.name;
  }
  const std::string meant = nearest(name, names);
  return reasons::not_found(
      "stage", name,
      job.id.value() + " has no stage '" + name + "'; " +
          (meant.empty() ? "it has " + all : "did you mean '" + meant + "'?"));
}

}  // namespace cluster::calls
