#include "master/jobs/time_limits.hpp"

#include <algorithm>

#include "api/model/job_graph.hpp"
#include "cluster/text.hpp"

namespace cluster::jobs {
namespace {

constexpr std::chrono::seconds repeat_interval{10};

WallTime after(WallTime begun, Duration time) {
  return begun + std::chrono::duration_cast<WallTime::duration>(time);
}

// The hook has the job's placement, secrets and resources, which may be why the job was late.
constexpr Duration hook_wait_max = std::chrono::hours(1);

// Returns when a job has failed in which nothing is left but the hook, which has not begun.
std::optional<WallTime> failed_unstarted_at(const JobRecord& job) {
  WallTime at{};
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const StageRecord& stage = job.stages[i];
    const bool is_open = stage.outcome == StageRecord::Outcome::open;
    if (is_open != is_failure_hook(job.spec.stages[i]) || (is_open && stage.began_at != WallTime{}))
      return std::nullopt;
    at = std::max(at, stage.ended_at);
  }
  return at;
}

}  // namespace

bool has_time_limits(const JobSpec& job) {
  return job.settings.job_time_max > Duration::zero() || !job.settings.deadline.empty() ||
         std::ranges::any_of(job.stages, [](const StageSpec& stage) {
           return stage.settings.stage_time_max > Duration::zero();
         });
}

std::optional<WallTime> latest_end(const JobRecord& job, std::size_t number, WallTime now) {
  const StageSpec& stage = job.spec.stages[number];
  std::optional<WallTime> end;
  const auto consider = [&](WallTime begun, Duration most) {
    if (most <= Duration::zero()) return;
    // Nothing ends before it was asked to, and has got its time for that.
    const WallTime at = after(std::max(after(begun, most), now), stage.kill_grace);
    end = end ? std::min(*end, at) : at;
  };
  consider(now, stage.settings.time_max);
  if (job.stages.empty()) return end;
  const WallTime began = job.stages[number].began_at;
  consider(began == WallTime{} ? now : began, stage.settings.stage_time_max);
  // Stages that are for failures may go on after the job's time.
  if (stage.settings.when != StageCondition::succeeded) return end;
  const JobSettings& settings = job.spec.settings;
  if (settings.job_time_max <= Duration::zero() && settings.deadline.empty()) return end;
  if (!stage.after.empty() && stage_kinds(job)[number] != StageKind::work) return end;
  consider(std::max(job.submitted_at, job.retried_at), settings.job_time_max);
  const auto deadline = parse_utc_time(settings.deadline);
  if (deadline && *deadline > job.retried_at) {
    consider(now, std::max<Duration>(*deadline - now, Duration(1)));
  }
  return end;
}

TimeLimits::TimeLimits(const ClusterState& registry, master::KeyQueue& keys)
    : registry_(registry), keys_(keys) {
  for (const auto& [id, job] : registry.jobs()) {
    if (has_time_limits(job.spec)) keys_.wake(id.value());
  }
}

void TimeLimits::on(const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    const JobRecord* job = event.kind == Kind::job_submitted ? registry_.find(event.job) : nullptr;
    const bool is_new = job != nullptr && has_time_limits(job->spec);
    const bool is_change = event.kind == Kind::job_changed && keys_.contains(event.job.value());
    if (is_new || is_change) keys_.wake(event.job.value());
  }
}

std::optional<TimeLimits::Limit> TimeLimits::next_limit(const JobRecord& job) const {
  using Outcome = StageRecord::Outcome;
  std::optional<Limit> first;
  if (job.state != JobState::active) return first;
  const auto consider = [&](WallTime at, const std::string& stage, std::string reason) {
    if (first && first->at <= at) return;
    first = Limit{at, {.job = job.spec.id, .stage = stage, .reason = std::move(reason), .at = {}}};
  };
  const auto past = [&](WallTime stored) { return keys_.past(job.spec.id.value(), stored); };
  const std::vector<StageKind> kinds = stage_kinds(job);
  bool is_open = false;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const StageSpec& spec = job.spec.stages[i];
    const StageRecord& stage = job.stages[i];
    if (stage.outcome != Outcome::open) continue;
    is_open |= kinds[i] == StageKind::work;
    if (const auto failed_at = is_failure_hook(spec) ? failed_unstarted_at(job) : std::nullopt) {
      consider(after(past(*failed_at), hook_wait_max), spec.name, "on_failure could not start");
    }
    const Duration most = spec.settings.stage_time_max;
    if (most == Duration::zero() || stage.began_at == WallTime{}) continue;
    consider(after(past(stage.began_at), most), spec.name,
             "stage " + spec.name + " took longer than " + to_text(most) + " (stage_time_max)");
  }
  // Stages that are for failures may go on after the job's time.
  if (!is_open) return first;
  const JobSettings& settings = job.spec.settings;
  const auto has_begun = [](const StageRecord& stage) { return stage.began_at != WallTime{}; };
  const char* unstarted = std::ranges::any_of(job.stages, has_begun) ? "" : ", and no task started";
  if (settings.job_time_max > Duration::zero()) {
    consider(after(past(std::max(job.submitted_at, job.retried_at)), settings.job_time_max), "",
             "the job took longer than " + to_text(settings.job_time_max) + " (job_time_max)" +
                 unstarted);
  }
  const auto deadline = parse_utc_time(settings.deadline);
  // A job that is retried after its deadline is wanted nevertheless.
  if (deadline && *deadline > job.retried_at) {
    consider(*deadline, "", "the job had not ended at its deadline, " + settings.deadline);
  }
  return first;
}

std::optional<FailJob> TimeLimits::reconcile(const std::string& key, WallTime now) {
  const JobRecord* job = registry_.find(JobId(key));
  if (job == nullptr || is_terminal(job->state) || job->stages.empty()) return std::nullopt;
  auto limit = next_limit(*job);
  if (!limit || limit->at > now) {
    keys_.set_wall_timer(key, limit ? limit->at : WallTime::max());
    return std::nullopt;
  }
  keys_.set_wall_timer(key, now + repeat_interval);
  limit->command.at = now;
  return std::move(limit->command);
}

}  // namespace cluster::jobs
