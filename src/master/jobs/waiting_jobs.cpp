#include "master/jobs/waiting_jobs.hpp"

#include "api/model/job_reserves.hpp"
#include "api/model/service_volumes.hpp"
#include "api/rules/spot.hpp"
#include "api/rules/stage_needs.hpp"
#include "master/jobs/evacuations.hpp"
#include "master/jobs/time_limits.hpp"

namespace cluster::jobs {

namespace {

std::string coarse_shape(const JobSpec& job, std::size_t stage) {
  const StageSpec& spec = job.stages[stage];
  const Account account = account_of(job, stage);
  std::string shape =
      account.role + (account.is_evictable ? " evictable " : " ") + spec.resources.to_string();
  if (account.is_best_effort) shape += " best-effort";
  if (uses_reserved(spec)) shape += uses_only_reserved(spec) ? " only reserved" : " reserved";
  if (preempts_by_default(job, stage)) shape += " service";
  if (has_ties(spec.settings)) shape += " tied in " + spec.settings.project;
  if (!spec.settings.colocate.empty()) shape += " by a group";
  return shape;
}

// The length keeps the texts of users from imitating several parts.
void add_shape_part(std::string& shape, char kind, const std::string& text) {
  shape += '\n' + std::to_string(text.size()) + kind + text;
}

std::string refined_shape(const JobSpec& job, const WaitingStage& stage) {
  const StageSpec& spec = job.stages[stage.number];
  const TaskSettings& settings = spec.settings;
  std::string shape = coarse_shape(job, stage.number) + ' ' + demand_text(job, stage);
  // These decide whom a task may preempt, and whether it may use room that is held for others.
  for (const std::int64_t number : std::initializer_list<std::int64_t>{
           static_cast<int>(job.kind), static_cast<int>(settings.task_class), settings.priority,
           settings.time_max.count(), spec.kill_grace.count()})
    add_shape_part(shape, 'i', std::to_string(number));
  if (has_time_limits(job)) add_shape_part(shape, 'j', job.id.value());
  for (const SecretUse& secret : settings.secrets) add_shape_part(shape, 's', secret.name);
  add_shape_part(shape, 'g', settings.colocate);
  for (const VolumeMount& mount : settings.volumes) {
    if (mount.kind == VolumeKind::persistent)
      add_shape_part(shape, 'v', mount.source + ' ' + mount.target);
  }
  return shape;
}

}  // namespace

std::string demand_text(const JobSpec& job, const WaitingStage& stage) {
  const StageSpec& spec = job.stages[stage.number];
  std::string text = spec.resources.to_string();
  add_shape_part(text, 'p', std::to_string(spec.settings.network.ports.size()));
  if (spec.settings.gang) add_shape_part(text, 'm', std::to_string(stage.ready));
  if (is_best_effort(spec)) add_shape_part(text, 'b', "");
  if (uses_reserved(spec))
    add_shape_part(text, uses_only_reserved(spec) ? 'E' : 'e', role_of(spec));
  if (avoids_spot(spec.settings)) add_shape_part(text, 'o', "");
  for (const std::string& need : needs_of_stage(job, stage.number)) add_shape_part(text, 'n', need);
  for (const PlacementRule& rule : spec.settings.placement) {
    if (rule.weight > 0) continue;
    add_shape_part(text, 'a', rule.attribute);
    add_shape_part(text, 'r', std::to_string(static_cast<int>(rule.rule)) + ' ' + rule.value);
  }
  return text;
}

JobClass class_of_job(const JobSpec& job, const std::vector<WaitingStage>& stages,
                      bool is_refined) {
  JobClass its{.precedence = {},
               .role = role_of(job.stages.front()),
               .shape = coarse_shape(job, stages.front().number),
               .is_refined = is_refined,
               .is_simple = true};
  bool is_alone = false;
  for (const WaitingStage& stage : stages) {
    const StageSpec& spec = job.stages[stage.number];
    const TaskSettings& settings = spec.settings;
    const bool is_tied = has_ties(settings);
    const bool holds_room = settings.gang || may_evict(spec);
    its.is_refined |= holds_room || (is_tied && stages.size() > 1);
    its.is_simple &= !settings.gang && !is_tied;
    its.may_hold_room |= holds_room && settings.colocate.empty();
    // The agent of such a task depends on the job or on the number of the instance.
    is_alone |= (is_tied && job.kind == JobKind::service) ||
                (its.is_refined && !settings.executor.empty()) ||
                (its.is_refined && is_tied && settings.colocate.empty() && spec.instances > 1);
    is_alone = is_alone || (&stage != &stages.front() &&
                            (its.is_refined || its.shape != coarse_shape(job, stage.number)));
  }
  if (is_alone) {
    its.shape = '\n' + job.id.value() + (its.may_hold_room ? " holds room" : "");
    its.is_refined = true;
    its.is_simple = false;
  } else if (its.is_refined) {
    its.shape = refined_shape(job, stages.front());
  }
  return its;
}

void WaitingJobs::add(const StageKey& stage, const JobClass& its_class) {
  jobs_.emplace(stage.first, its_class);
  classes_[its_class].insert(stage);
  changes_.classes.insert(its_class);
  if (its_class.may_hold_room || !its_class.is_simple || its_class.precedence.is_service)
    changes_.jobs.insert(stage.first);
}

void WaitingJobs::remove(const JobQueueKey& job) {
  const auto known = jobs_.extract(job);
  if (!known) return;
  const auto its_class = classes_.find(known.mapped());
  its_class->second.erase(job);
  changes_.classes.insert(known.mapped());
  if (known.mapped().may_hold_room) changes_.jobs.insert(job);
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
