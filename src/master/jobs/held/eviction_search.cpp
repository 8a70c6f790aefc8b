#include "master/jobs/held/eviction_search.hpp"

#include <algorithm>
#include <tuple>

#include "api/model/job_reserves.hpp"
#include "api/model/service.hpp"
#include "base/task/spec_rules.hpp"
#include "master/jobs/gangs.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::jobs {
namespace {

std::string outermost(const std::string& role) { return role.substr(0, role.find('/')); }

}  // namespace

bool can_outrank(const JobSpec& job, std::size_t stage, const Allocator& allocator) {
  return may_evict(job.stages[stage]) ||
         (preempts_by_default(job, stage) && allocator.has_best_effort());
}

EvictionSearch::EvictionSearch(const ClusterState& state, const Allocator& allocator)
    : state_(state), allocator_(allocator) {}

void EvictionSearch::exclude(const TaskId& id) {
  const TaskRecord* task = state_.find(TaskKey{jobs_framework(), id});
  if (!excluded_.insert(id).second || task == nullptr || !task->job) return;
  const JobRecord* job = state_.find(task->job->job);
  if (job == nullptr || is_terminal(task->status.state)) return;
  const std::string& role = role_of(job->spec.stages[task->job->stage]);
  ending_[outermost(role)] += task->resources;
  ending_tasks_.emplace_back(role, task->resources);
  if (is_best_effort(job->spec.stages[task->job->stage]))
    ending_best_effort_[task->agent] += task->resources;
  ++ending_of_jobs_[job->spec.id];
  ending_stages_.emplace(job->spec.id, task->job->stage);
}

void EvictionSearch::expect(const StageSpec& stage, std::uint32_t tasks) {
  Resources& sum = expected_[outermost(role_of(stage))];
  for (; tasks > 0; --tasks) {
    sum += stage.resources;
    expected_tasks_.emplace_back(role_of(stage), stage.resources);
  }
}

std::vector<EvictionSearch::Excess> EvictionSearch::excess_of(const StageSpec& stage) {
  std::vector<Excess> all;
  if (uses_only_reserved(stage)) return all;  // Its quota counts the reservations already.
  for (std::string_view at = role_of(stage); !at.empty(); at = rules::role_around(at)) {
    const std::string role(at);
    const RoleRecord* record = state_.roles().get(role);
    if (record == nullptr || record->limit.empty()) continue;
    if (!uses_) {
      uses_.emplace();
      for (RoleUse& use : allocator_.role_uses()) uses_->emplace(use.role, std::move(use.used));
    }
    for (const auto& [name, limit] : record->limit) {
      const Scalar more = stage.resources.scalar(name);
      if (more == Scalar()) continue;
      Scalar used = (*uses_)[role].scalar(name) + more;
      for (const auto& [its, resources] : expected_tasks_) {
        if (rules::is_role_within(its, role)) used = used + resources.scalar(name);
      }
      for (const auto& [its, resources] : ending_tasks_) {
        if (rules::is_role_within(its, role)) used = used - resources.scalar(name);
      }
      if (used > limit) all.push_back({role, name, used - limit});
    }
  }
  return all;
}

bool EvictionSearch::end_excess(const StageSpec& stage, const std::vector<Excess>& excess,
                                const std::vector<Victim>& victims) {
  return std::ranges::all_of(excess, [&](const Excess& one) {
    Scalar sum;
    for (const Victim& victim : victims) {
      const std::string& role = role_of(victim.job->spec.stages[victim.task->job->stage]);
      if (!rules::is_role_within(role, one.role)) continue;
      sum = sum + usable_after(stage, *victim.task).scalar(one.resource);
    }
    return sum >= one.amount;
  });
}

Resources EvictionSearch::with_expected(const StageSpec& stage) const {
  const auto expected = expected_.find(outermost(role_of(stage)));
  return expected == expected_.end() ? stage.resources : expected->second + stage.resources;
}

bool EvictionSearch::may_have_more(const JobSpec& job, std::size_t stage) {
  if (uses_only_reserved(job.stages[stage])) return true;
  const auto refusal = allocator_.refusal_of({.framework = jobs_framework(),
                                              .agent = {},
                                              .resources = with_expected(job.stages[stage]),
                                              .account = account_of(job, stage)});
  if (!refusal || refusal->is_of_agent) return true;
  return can_outrank(job, stage, allocator_) && !excess_of(job.stages[stage]).empty();
}

std::vector<EvictionSearch::Victim> EvictionSearch::victims_on(const AgentId& agent,
                                                               const std::string& for_role) const {
  std::vector<Victim> victims;
  const TasksOfAgent* its = state_.tasks_of(agent);
  if (its == nullptr) return victims;
  for (const TaskKey& key : its->keys) {
    if (key.framework != jobs_framework() || excluded_.contains(key.task)) continue;
    const TaskRecord* task = state_.find(key);
    if (task == nullptr || !task->job || is_terminal(task->status.state) || task->kill_requested) {
      continue;
    }
    const JobRecord* job = state_.find(task->job->job);
    if (job == nullptr || job->state != JobState::active) continue;
    // An executor and its tasks end together, in their own way.
    const TaskSettings& settings = job->spec.stages[task->job->stage].settings;
    if (settings.is_executor || !settings.executor.empty()) continue;
    const Importance own = importance_of_running(job->spec, task->job->stage);
    victims.push_back(
        {task, job, registry::running_importance_for(state_, own, settings.role, for_role)});
    if (!is_batch_gang(*job, task->job->stage)) continue;
    const bool is_ending = ending_stages_.contains({job->spec.id, task->job->stage});
    victims.back().tasks = is_ending ? 0 : job->tasks[task->job->stage].size();
  }
  // The task that has run for the shortest time loses the least.
  std::ranges::sort(victims, [](const Victim& a, const Victim& b) {
    return std::tuple(a.importance, a.tasks, b.task->launched_at) <
           std::tuple(b.importance, b.tasks, a.task->launched_at);
  });
  return victims;
}

std::optional<Resources> EvictionSearch::best_effort_gain_max(const AgentId& agent,
                                                              const StageSpec& spec) const {
  const auto room = is_best_effort(spec) ? std::nullopt : allocator_.best_effort_room(agent);
  if (!room) return std::nullopt;
  const auto ending = ending_best_effort_.find(agent);
  return ending == ending_best_effort_.end() ? room->reserved : room->reserved - ending->second;
}

// Reclaimed capacity stays reserved by its lender when a best-effort task ends.
Resources EvictionSearch::freed_by(const StageSpec& stage, const std::vector<Victim>& victims,
                                   const std::optional<Resources>& gain_max) {
  Resources others;
  Resources best_effort;
  for (const Victim& victim : victims) {
    (victim.importance.task_class == TaskClass::best_effort ? best_effort : others) +=
        usable_after(stage, *victim.task);
  }
  if (gain_max) {
    for (const char* name : {"cpus", "mem"})
      best_effort.set(name, std::min(best_effort.scalar(name), gain_max->scalar(name)));
  }
  return others + best_effort;
}

bool EvictionSearch::is_owed(const Victim& victim, const StageSpec& spec,
                             const Resources& asked) const {
  const std::string& owner = role_of(victim.job->spec.stages[victim.task->job->stage]);
  return victim.importance.task_class != TaskClass::production && owner != role_of(spec) &&
         allocator_.is_guaranteed(role_of(spec), asked, owner);
}

bool EvictionSearch::can_spare(const Victim& victim, const std::vector<Victim>& chosen,
                               const std::string& to) const {
  const auto role_of_victim = [](const Victim& one) -> const std::string& {
    return role_of(one.job->spec.stages[one.task->job->stage]);
  };
  const std::string& role = role_of_victim(victim);
  const std::string outer = outermost(role);
  Resources less = victim.task->resources;
  if (const auto ending = ending_.find(outer); ending != ending_.end()) less += ending->second;
  for (const Victim& other : chosen) {
    if (outermost(role_of_victim(other)) == outer) less += other.task->resources;
  }
  return allocator_.can_spare(role, less, to);
}

std::uint64_t EvictionSearch::spare_instances(const JobRecord& job) {
  const auto [known, is_new] = spare_.try_emplace(job.spec.id);
  if (!is_new) return known->second;
  std::uint64_t wanted =
      static_cast<std::uint64_t>(std::ranges::count_if(job.tasks.front(), is_wanted));
  std::uint32_t healthy_min = DeploymentSettings().healthy_min;
  if (const auto service = documents::services.find(state_, job.spec.service)) {
    const ServiceVersion* version = find_version(*service, job.spec.version);
    wanted = service->instances;
    if (version != nullptr) healthy_min = version->settings.deployment.healthy_min;
  }
  const std::uint64_t kept = (wanted * healthy_min + 99) / 100;
  const std::uint64_t running = state_.launched_tasks(job.spec.id);
  return known->second = running > kept ? running - kept : 0;
}

bool EvictionSearch::keeps_healthy(const Victim& victim, const std::vector<Victim>& chosen) {
  const bool needs_none = victim.job->spec.kind == JobKind::batch ||
                          victim.importance.task_class == TaskClass::best_effort;
  if (needs_none) return true;
  const JobId& job = victim.job->spec.id;
  std::uint64_t gone = 1;
  if (const auto ending = ending_of_jobs_.find(job); ending != ending_of_jobs_.end()) {
    gone += ending->second;
  }
  for (const Victim& other : chosen) gone += other.job->spec.id == job ? 1 : 0;
  return gone <= spare_instances(*victim.job);
}

std::optional<EvictionSearch::Option> EvictionSearch::examine(const AgentId& agent,
                                                              const Resources& free,
                                                              const JobSpec& job,
                                                              std::size_t stage) {
  const StageSpec& spec = job.stages[stage];
  const std::optional<Resources> gain_max = best_effort_gain_max(agent, spec);
  const auto outranks = [&](const Victim& victim) {
    return registry::may_preempt_in(state_, job, stage, victim.importance,
                                    role_of(victim.job->spec.stages[victim.task->job->stage]));
  };
  std::vector<Victim> chosen;
  const std::vector<Excess> excess = excess_of(spec);
  const auto may_end = [&](const Victim& victim, const Resources& asked) {
    if (excess.empty()) return outranks(victim) || is_owed(victim, spec, asked);
    const std::string& role = role_of(victim.job->spec.stages[victim.task->job->stage]);
    return outranks(victim) && std::ranges::all_of(excess, [&](const Excess& one) {
             return rules::is_role_within(role, one.role);
           });
  };
  const auto is_enough = [&] {
    return has_room_for(spec, free + freed_by(spec, chosen, gain_max)) &&
           end_excess(spec, excess, chosen);
  };
  if (!is_enough()) {
    const Resources asked = with_expected(spec);
    for (const Victim& victim : victims_on(agent, role_of(spec))) {
      if (!may_end(victim, asked) || !keeps_healthy(victim, chosen) ||
          !can_spare(victim, chosen, role_of(spec))) {
        continue;
      }
      chosen.push_back(victim);
      if (is_enough()) break;
    }
    if (!is_enough()) return std::nullopt;
  }
  // Some of them may not be needed; the most important ones stay first.
  for (std::size_t i = chosen.size(); i-- > 0;) {
    const auto at = chosen.begin() + static_cast<std::ptrdiff_t>(i);
    const Victim victim = *at;
    chosen.erase(at);
    if (!is_enough()) {
      chosen.insert(chosen.begin() + static_cast<std::ptrdiff_t>(i), victim);
    }
  }
  Option option;
  option.plan.agent = agent;
  option.plan.left = free + freed_by(spec, chosen, gain_max);
  if (!excess.empty()) option.plan.limited_role = excess.back().role;  // The outermost one.
  for (const Victim& victim : chosen) {
    option.cost.victims += victim.tasks;
    option.plan.victims.push_back(victim.task->key.task);
    option.plan.is_guaranteed = option.plan.is_guaranteed || !outranks(victim);
    option.plan.grace =
        std::max(option.plan.grace, victim.job->spec.stages[victim.task->job->stage].kill_grace);
    option.cost.highest = std::max(option.cost.highest, victim.importance);
    option.cost.age -= victim.task->launched_at.time_since_epoch();
  }
  return option;
}

}  // namespace cluster::jobs
