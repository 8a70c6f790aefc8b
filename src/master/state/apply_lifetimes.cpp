// Forgets ended jobs and tasks (ADR 0097). Since format 12, a batch lists its failed attempts, and
// their records stay in the history until it drops them or is forgotten.
#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "api/model/job_ages.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/job_files.hpp"
#include "master/state/shared_limits.hpp"
#include "master/state/teams.hpp"

namespace cluster {
namespace {

constexpr std::ptrdiff_t first_failures_kept = 20;
constexpr std::size_t job_failures_max = 100;

// `job` does not reflect this end yet.
bool is_failure_to_keep(const JobRecord& job, const JobRef& ref, const TaskStatus& status) {
  const StageSpec& stage = job.spec.stages[ref.stage];
  switch (status.state) {
    case TaskState::error: return true;
    case TaskState::failed: return status.reason != "evicted" || stage.settings.at_most_once;
    case TaskState::lost:
      return stage.settings.at_most_once ||
             job.tasks[ref.stage][ref.index].lost_runs + 1 >= losses_max(stage.attempts_max);
    // These are the only logs of a stage that has reached its time limit.
    case TaskState::killed:
      return job.stages[ref.stage].outcome == StageRecord::Outcome::failed &&
             std::ssize(job.failures) < first_failures_kept;
    default: return false;
  }
}

// The large ended jobs of a team, or of a top-level role outside teams.
struct LargeJobsOfOwner {
  bool is_team = false;
  std::int64_t latest_bytes = 0;  // Of the jobs that the present entry has ended.
  std::int64_t earlier_bytes = 0;
  std::deque<std::pair<JobId, std::int64_t>> earlier;  // The oldest is first.
};

std::map<std::string, LargeJobsOfOwner> large_jobs_by_owner(const ClusterState& state,
                                                            const EndedJobs& ended) {
  std::map<std::string, LargeJobsOfOwner> owners;
  std::map<std::string_view, LargeJobsOfOwner*> of_role;
  for (const auto& [role, bytes] : ended.large_bytes().groups) {
    const std::string team = registry::team_of_role(state.tables(), role);
    LargeJobsOfOwner& owner = owners[team.empty() ? role.substr(0, role.find('/')) : team];
    owner.is_team = !team.empty();
    of_role[role] = &owner;
  }
  for (const auto& [rank, job] : ended.large()) {
    LargeJobsOfOwner& owner = *of_role.at(job.role);
    const bool is_latest = rank.first == state.applied().value();
    (is_latest ? owner.latest_bytes : owner.earlier_bytes) += job.bytes;
    if (!is_latest) owner.earlier.emplace_back(rank.second.second, job.bytes);
  }
  return owners;
}

}  // namespace

// The first failures stay. Each later one gives way when its instance fails again or succeeds, and
// the oldest of them when the list is full.
void RegistryApply::update_failures(JobRecord& job, const TaskRecord& task,
                                    const TaskStatus& status) {
  if (state_.format_ < registry::format_of_job_lifetimes || job.stages.empty()) return;
  const bool is_failure = is_failure_to_keep(job, *task.job, status);
  if (!is_failure && status.state != TaskState::finished) return;
  const std::string_view id = task.key.task.value();
  const auto is_earlier_attempt = [prefix =
                                       id.substr(0, id.rfind('.') + 1)](const FailedAttempt& one) {
    return one.task.value().starts_with(prefix);
  };
  std::vector<FailedAttempt>& failures = job.failures;
  const auto later = failures.begin() + std::min(std::ssize(failures), first_failures_kept);
  auto dropped = std::find_if(later, failures.end(), is_earlier_attempt);
  if (dropped == failures.end() && !is_failure) return;
  if (dropped == failures.end() && failures.size() >= job_failures_max) dropped = later;
  change(job, [&](JobRecord&) {
    if (dropped != failures.end()) {
      drop_kept_failure(dropped->task);
      failures.erase(dropped);
    }
    if (is_failure) failures.push_back({.task = task.key.task, .agent = task.agent});
  });
}

void RegistryApply::trim_history() {
  TaskHistory& history = tables_.history;
  if (history.size() <= state_.limits_.ended_tasks_kept) return;
  const std::size_t oldest = history.size() - state_.limits_.ended_tasks_kept - 1;
  if (state_.format_ >= registry::format_of_shares)
    state_.history_shares_.choose_leaving(history, oldest);
  const TaskRecord& task = history[oldest];
  if (task.job && registry::lists_failure(state_.find(task.job->job), task.key.task)) {
    drop_kept_failure(task.key.task);  // A task of an earlier job may have had the id.
    state_.kept_failures_.insert(task.key.task);
    return;
  }
  registry::subtract(state_.digest_, registry::history_row_of(task));
  history.erase(oldest);
}

void RegistryApply::drop_kept_failure(const TaskId& task) {
  if (state_.kept_failures_.erase(task) == 0) return;
  std::size_t at = 0;
  while (tables_.history[at].key.task != task) ++at;
  registry::subtract(state_.digest_, registry::history_row_of(tables_.history[at]));
  tables_.history.erase(at);
}

void RegistryApply::index_history(ClusterState& state) {
  state.kept_failures_.clear();
  for (std::size_t i = 0; i + state.limits_.ended_tasks_kept < state.history().size(); ++i)
    state.kept_failures_.insert(state.history()[i].key.task);
}

void RegistryApply::trim_ended_jobs() {
  const bool has_history = state_.format_ >= registry::format_of_job_history;
  static const std::string setting = job_history_document;
  const DocumentRecord* set = has_history ? tables_.documents.get(setting) : nullptr;
  const auto chosen = set == nullptr ? std::nullopt : parse_job_history(set->value.view());
  const std::size_t limit = chosen.value_or(state_.limits_.ended_jobs_kept);
  const auto next = [&, &ended = state_.ended_jobs_] {
    if (state_.format_ < registry::format_of_job_lifetimes)
      return has_history ? ended.excess(limit) : ended.excess_of_all(limit);
    const std::size_t weight = limit * EndedJobs::weight_max;
    return ended.fair_excess(chosen.value_or(weight), weight);
  };
  while (const auto job = next()) forget_job(job->second);
  trim_large_jobs();
}

// Only the end of a large job makes others leave. That job stays whatever its size, because its
// owner has not seen its results yet. Formats before 13 have no jobs that count as large.
void RegistryApply::trim_large_jobs() {
  const EndedJobs& ended = state_.ended_jobs_;
  if (ended.large().empty() || ended.large().rbegin()->first.first != at_.value()) return;
  auto owners = large_jobs_by_owner(state_, ended);
  const auto forget_oldest = [this](LargeJobsOfOwner& owner) {
    const auto [id, bytes] = owner.earlier.front();
    owner.earlier.pop_front();
    owner.earlier_bytes -= bytes;
    forget_job(id);
    return bytes;
  };
  constexpr auto limit = registry::SharedLimit::ended_job_mib;
  const std::int64_t unit = registry::limit_row(limit).unit();
  std::int64_t excess = -registry::cluster_limit(state_, limit) * unit;
  for (auto& [role, owner] : owners) {
    if (owner.is_team && owner.latest_bytes > 0) {
      const std::int64_t share = registry::team_share(state_, limit, role) * unit;
      while (!owner.earlier.empty() && owner.earlier_bytes + owner.latest_bytes > share)
        forget_oldest(owner);
    }
    excess += owner.earlier_bytes;
  }
  // The latest jobs do not count here, so that a huge one cannot displace all those of others.
  const auto earlier_bytes = [](const auto& one) { return one.second.earlier_bytes; };
  while (excess > 0)
    excess -= forget_oldest(std::ranges::max_element(owners, {}, earlier_bytes)->second);
}

void RegistryApply::expire_jobs() {
  const auto ages = documents::job_ages.find(state_);
  if (state_.format_ < registry::format_of_job_lifetimes || !ages) return;
  const std::set<std::string_view> spared(ages->spared.begin(), ages->spared.end());
  for (const JobId& job : state_.ended_jobs_.ended_before(ages->expired_before)) {
    if (!spared.contains(job.value())) forget_job(job);
  }
}

void RegistryApply::forget_job(const JobId& id) {
  const auto job = tables_.jobs.erase(id);
  CLUSTER_CHECK(job.has_value(), "an ended job is there until here");
  registry::subtract(state_.digest_, registry::rows_of(*job));
  for (const FailedAttempt& failure : job->failures) drop_kept_failure(failure.task);
  // Whoever keeps rows removes this one.
  events_.push_back(ClusterEvent{.kind = Kind::job_changed, .job = id, .role = role_of(job->spec)});
  state_.ended_jobs_.erase({job->ended_at, id});
}

}  // namespace cluster
