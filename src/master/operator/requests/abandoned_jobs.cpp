#include "master/operator/requests/abandoned_jobs.hpp"

#include <algorithm>

#include "api/model/task_counts.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {
namespace {

bool can_be_abandoned(const JobRecord& job) {
  return job.spec.settings.abandon_after > Duration::zero() && job.state == JobState::active &&
         !job.is_stopped;
}

}  // namespace

AbandonedJobs::AbandonedJobs(const ClusterState& state) : state_(state) {
  for (const auto& [id, job] : state.jobs()) on_change(job);
}

void AbandonedJobs::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::job_submitted && !jobs_.contains(event.job.value()))
      continue;
    if (const JobRecord* job = state_.find(event.job)) on_change(*job);
  }
}

void AbandonedJobs::on_change(const JobRecord& job) {
  if (!can_be_abandoned(job)) return;
  jobs_[job.spec.id.value()].has_changed = true;
  keys_.wake(job.spec.id.value());
}

void AbandonedJobs::on_wait(const JobId& job, Time until) {
  const auto found = jobs_.find(job.value());
  if (found != jobs_.end()) found->second.until = std::max(found->second.until, until);
}

std::vector<StopJob> AbandonedJobs::take_due(runtime::Timestamp at) {
  std::vector<StopJob> stops;
  keys_.run_due(at, [&](const std::string& key) {
    const JobRecord* job = state_.find(JobId(key));
    if (job == nullptr || !can_be_abandoned(*job)) {
      jobs_.erase(key);
      return;
    }
    Activity& activity = jobs_[key];
    if (activity.has_changed || count_tasks(*job).launched > 0)
      activity = {.until = std::max(activity.until, at.now), .has_changed = false};
    const Duration limit = job->spec.settings.abandon_after;
    if (activity.until + limit <= at.now) {
      stops.push_back({.job = job->spec.id,
                       .reason = "its client was gone for " + to_text(limit) + " (abandon_after)",
                       .at = at.wall});
      activity.until = at.now;
    }
    keys_.wake(key, activity.until + limit);
  });
  return stops;
}

}  // namespace cluster::operators
