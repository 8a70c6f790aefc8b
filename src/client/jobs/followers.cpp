// Revives the jobs that were skipped because of another one. Each gets a request of its own, so
// that its permissions and quotas are checked.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/job_graph.hpp"
#include "api/model/job_settings.hpp"
#include "api/wire/task_messages.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

std::vector<JobHandle> revivable_after(const Call& call, const std::vector<JobRecord>& jobs,
                                       const JobId& first) {
  std::map<JobId, const JobRecord*> ended;  // A job leaves it when it is chosen.
  std::map<JobId, std::vector<const JobRecord*>> followers;
  for (const JobRecord& job : jobs) {
    if (is_terminal(job.state)) ended.emplace(job.spec.id, &job);
    if (!call.shows(job.spec.id.value())) continue;
    for (const std::string& text : job.spec.settings.after_jobs) {
      if (const auto other = parse_job_dependency(text)) followers[other->job].push_back(&job);
    }
  }
  const auto is_possible = [&](const std::string& text) {
    const auto other = parse_job_dependency(text);
    return !other || !ended.contains(other->job) ||
           meets_condition(*ended.at(other->job), other->when);
  };
  std::vector<const JobRecord*> chosen;
  std::vector<JobId> reached{first};
  std::set<JobId> seen{first};
  while (!reached.empty()) {
    const JobId next = reached.back();
    reached.pop_back();
    for (const JobRecord* job : followers[next]) {
      if (job->is_skipped && !std::ranges::all_of(job->spec.settings.after_jobs, is_possible))
        continue;
      if (!seen.insert(job->spec.id).second) continue;
      reached.push_back(job->spec.id);
      if (!job->is_skipped) continue;
      ended.erase(job->spec.id);
      chosen.push_back(job);
    }
  }
  std::ranges::stable_sort(chosen, {}, &JobRecord::submitted_at);
  std::vector<JobHandle> handles;
  handles.reserve(chosen.size());
  for (const JobRecord* job : chosen) handles.push_back({job->spec.id.value()});
  return handles;
}

Op<std::vector<JobHandle>> list_skipped_followers(Call call, std::string name) {
  const auto named = co_await find_jobs(call, name);
  if (!named) co_return named.error();
  const wire::SearchJobs every;
  const auto all = co_await select_jobs(call, every);
  if (!all) co_return all.error();
  co_return revivable_after(call, all->jobs, named->back().spec.id);
}

Op<std::vector<FollowerRetry>> retry_skipped_followers(Call call, std::string name) {
  const auto followers = co_await list_skipped_followers(call, name);
  if (!followers) co_return followers.error();
  const ChangeOptions options;
  std::vector<FollowerRetry> results;
  for (const JobHandle& job : *followers) {
    const wire::RetryJobRequest retry{.job = JobId(job.id)};
    const auto done = co_await call.change<void>(retry, options);
    if (auto ended = call.ended()) co_return *ended;
    FollowerRetry& result = results.emplace_back();
    result.job = job.id;
    if (done) continue;
    if (done.error().outcome == Outcome::maybe || done.error().code == Errc::no_leader)
      co_return done.error();
    result.problem = done.error().context;
  }
  co_return results;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<JobHandle>> Client::JobApi::skipped_followers(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::list_skipped_followers, std::move(name));
}

Op<std::vector<FollowerRetry>> Client::JobApi::retry_followers(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::retry_skipped_followers, std::move(name));
}

}  // namespace cluster
