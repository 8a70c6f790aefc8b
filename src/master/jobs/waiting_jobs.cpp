#include "master/jobs/waiting_jobs.hpp"

#include "master/jobs/evacuations.hpp"

namespace cluster::jobs {

std::string shape_of_stage(const JobSpec& job, std::size_t stage) {
  const StageSpec& spec = job.stages[stage];
  if (may_evict(spec) || spec.settings.gang || has_ties(spec.settings)) return {};
  const Account account = account_of(job, stage);
  return account.role + (account.is_evictable ? " evictable " : " ") + spec.resources.to_string();
}

void WaitingJobs::add(const StageKey& stage, const JobClass& its_class) {
  jobs_.emplace(stage.first, its_class);
  classes_[its_class].insert(stage);
}

void WaitingJobs::remove(const JobQueueKey& job) {
  const auto known = jobs_.extract(job);
  if (!known) return;
  const auto its_class = classes_.find(known.mapped());
  its_class->second.erase(job);
  if (its_class->second.empty()) classes_.erase(its_class);
}

void JobTurns::pop_job() {
  auto head = heads_.extract(heads_.begin());
  Rank next = rank_after(head.key().second, *head.mapped());
  if (next <= head.key()) return;  // The class is back at its first job.
  head.key() = std::move(next);
  heads_.insert(std::move(head));
}

JobTurns::Rank JobTurns::rank_after(const JobQueueKey& last, const Class& jobs) const {
  auto next = jobs.second.upper_bound(last);
  if (next == jobs.second.end()) next = jobs.second.begin();
  return {next->first <= served_, next->first};
}

}  // namespace cluster::jobs
