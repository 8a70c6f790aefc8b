#include "master/jobs/held/room_maker.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "master/jobs/gangs.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/teams.hpp"

namespace cluster::jobs {
namespace {

constexpr Duration eviction_interval = std::chrono::seconds(2);
// How long room is kept after the last victim should have ended.
constexpr Duration kept_extra = std::chrono::seconds(10);
constexpr Duration pause_min = std::chrono::seconds(1);
constexpr Duration pause_max = std::chrono::seconds(30);
// A search compares so many agents where tasks would have to end, and looks at so many at all.
constexpr std::size_t options_max = 100;
// For a large gang, fewer are compared for each of its tasks.
constexpr std::size_t options_min = 20;
constexpr std::size_t options_of_gang = 1'500;
constexpr std::size_t examined_max = 2'000;
constexpr std::uint32_t instances_at_once = 100;

// Adds the other members of the gangs of which the evictions from `first` on end some, so that all
// have their grace period at the same time. Returns their number.
std::size_t add_gang_peers(const ClusterState& state, std::size_t first,
                           std::vector<Eviction>& evictions) {
  const std::size_t end = evictions.size();
  std::set<TaskId> victims;
  std::set<std::pair<JobId, std::uint32_t>> stages;
  for (std::size_t i = first; i < end; ++i) victims.insert(evictions[i].task);
  for (std::size_t i = first; i < end; ++i) {
    const TaskRecord& task = *state.find(TaskKey{jobs_framework(), evictions[i].task});
    if (!stages.emplace(task.job->job, task.job->stage).second) continue;
    for (TaskId& peer : gang_peers_of(state, task)) {
      if (!victims.contains(peer)) evictions.push_back({std::move(peer), evictions[i].why});
    }
  }
  return evictions.size() - end;
}

}  // namespace

void RoomMaker::review(Time now, const Market& market, std::vector<Eviction>& evictions) {
  while (!pause_ends_.empty() && pause_ends_.begin()->first + pause_max <= now) {
    for (const StageKey& stage : pause_ends_.begin()->second) pauses_.erase(stage);
    pause_ends_.erase(pause_ends_.begin());
  }
  std::map<StageKey, std::uint32_t> waiting;
  std::vector<AgentId> over;
  for (auto& [agent, kept] : kept_) {
    std::erase_if(kept.evictions, [&](const Eviction& eviction) {
      const TaskRecord* task = state_.find(TaskKey{jobs_framework(), eviction.task});
      return task == nullptr || is_terminal(task->status.state);
    });
    auto [left, is_first] = waiting.try_emplace(kept.stage);
    if (is_first) left->second = inventory_.count_waiting(kept.stage);
    if (left->second == 0 || kept.until <= now) {
      if (left->second > 0) pause(now, kept.stage);
      over.push_back(agent);
      continue;
    }
    left->second -= std::min(left->second, kept.instances);
    if (kept.repeat_at > now || kept.evictions.empty()) continue;
    kept.repeat_at = now + eviction_interval;
    evictions.insert(evictions.end(), kept.evictions.begin(), kept.evictions.end());
  }
  for (const AgentId& agent : over) release(agent, market.allocator);
}

void RoomMaker::release(const AgentId& agent, Allocator& allocator) {
  kept_.erase(agent);
  inventory_.ledger.remove({HoldKind::preemption, agent.value()});
  allocator.set_kept(agent, false);
}

void RoomMaker::pause(Time now, const StageKey& stage) {
  Pause& pause = pauses_[stage];
  if (const auto old = pause_ends_.find(pause.until); old != pause_ends_.end())
    old->second.erase(stage);
  pause.length = std::clamp(pause.length * 2, pause_min, pause_max);
  // Pauses end together, because each end causes a round.
  pause.until = std::chrono::ceil<std::chrono::seconds>(now + pause.length);
  pause_ends_[pause.until].insert(stage);
}

Time RoomMaker::paused_until(const StageKey& stage) const {
  const auto paused = pauses_.find(stage);
  return paused == pauses_.end() ? Time::min() : paused->second.until;
}

std::uint32_t RoomMaker::kept_for(const StageKey& stage) const {
  std::uint32_t instances = 0;
  for (const auto& [agent, kept] : kept_) instances += kept.stage == stage ? kept.instances : 0;
  return instances;
}

bool RoomMaker::is_due(Time now, const StageKey& stage, std::uint32_t waiting) const {
  return paused_until(stage) <= now && waiting > kept_for(stage);
}

void RoomMaker::make(Time now, const StageKey& stage, const JobSpec& job, std::uint32_t waiting,
                     StageAgents& agents, const Market& market, std::vector<Eviction>& evictions) {
  const StageSpec& spec = job.stages[stage.second];
  const bool is_gang = spec.settings.gang;
  const std::uint32_t count = waiting - kept_for(stage);
  std::vector<RoomPlan> plans =
      find_plans(stage, job, is_gang ? count : std::min(count, instances_at_once), agents, market);
  if (plans.empty() || (is_gang && plans.size() < count)) return pause(now, stage);
  const std::string name = job.name.empty() ? job.id.value() : job.name;
  const std::string team = registry::team_of_role(state_.tables(), role_of(spec));
  const std::size_t first = evictions.size();
  for (RoomPlan& plan : plans) {
    Kept& room = kept_[plan.agent];
    room.stage = stage;
    const Holder holder{HoldKind::preemption, plan.agent.value()};
    if (room.instances++ == 0)
      inventory_.ledger.add({.holder = holder, .agent = plan.agent, .stage = stage});
    room.repeat_at = now + eviction_interval;
    room.until = std::max(room.until, now + plan.grace + kept_extra);
    if (!plan.limited_role.empty() && !std::exchange(room.holds_limit, true)) {
      inventory_.ledger.add({.holder = holder,
                             .account = {.role = std::move(plan.limited_role)},
                             .stage = stage,
                             .importance = importance_of_waiting(spec)});
    }
    for (TaskId& victim : plan.victims) {
      const AccessObject owner = registry::object_of(state_, TaskKey{jobs_framework(), victim});
      const std::string task =
          "for a task of " +
          (registry::team_of(state_.tables(), owner) == team ? name : "another job");
      room.evictions.push_back(
          {std::move(victim),
           task + (plan.is_guaranteed ? ", whose role has less than its guarantee"
                                      : ", which is more important")});
      evictions.push_back(room.evictions.back());
      ++evictions_;
    }
    market.allocator.set_kept(plan.agent, true);
  }
  evictions_ += add_gang_peers(state_, first, evictions);
}

std::vector<RoomPlan> RoomMaker::find_plans(const StageKey& stage, const JobSpec& job,
                                            std::uint32_t count, StageAgents& agents,
                                            const Market& market) {
  const StageSpec& spec = job.stages[stage.second];
  EvictionSearch search(state_, market.allocator);
  for (const auto& [agent, kept] : kept_) {
    for (const Eviction& eviction : kept.evictions) search.exclude(eviction.task);
    const JobRecord* its_job = state_.find(kept.stage.first.job);
    if (its_job == nullptr) continue;
    search.expect(its_job->spec.stages[kept.stage.second], kept.instances);
  }
  std::map<AgentId, Resources> free;  // Where a plan has changed it.
  const auto free_on = [&](const AgentId& agent) -> Resources {
    if (const auto known = free.find(agent); known != free.end()) return known->second;
    const AgentRoom* room = inventory_.rooms.find(agent);
    return room == nullptr ? Resources() : room->free_for(spec);
  };
  const std::size_t options_wanted =
      spec.settings.gang
          ? std::clamp(options_of_gang / std::max(count, 1u), options_min, options_max)
          : options_max;
  std::vector<RoomPlan> plans;
  const auto has_time = [&] { return plans.empty() || spec.settings.gang || market.has_time(); };
  while (plans.size() < count && search.may_have_more(job, stage.second) && has_time()) {
    std::optional<EvictionSearch::Option> best;
    // Instances of a service also prefer agents with few of them.
    StageAgents::Suitability best_suitability;
    std::size_t options = 0;
    std::size_t examined = 0;
    const auto examine = [&](const AgentId& agent) {
      last_examined_ = agent;
      ++examined;
      auto suitability = agents.suitability_of(agent);
      if (kept_.contains(agent) || !suitability) return;
      if (job.kind == JobKind::batch) suitability->tasks = 0;
      if (!market.facts_of(agent).can_evict) return;
      auto option = search.examine(agent, free_on(agent), job, stage.second);
      if (!option) return;
      ++options;
      const bool is_better =
          !best || std::tie(option->cost.highest, *suitability, option->cost) <
                       std::tie(best->cost.highest, best_suitability, best->cost);
      if (!is_better) return;
      best = std::move(option);
      best_suitability = *suitability;
    };
    const auto is_enough = [&] { return options >= options_wanted || examined >= examined_max; };
    const AgentId start = last_examined_;
    const auto& all = state_.agents();
    for (auto at = all.lower_bound(start); at != all.end() && !is_enough(); ++at) {
      if (at->first != start) examine(at->first);
    }
    for (auto at = all.begin(); at != all.end() && !(start < at->first) && !is_enough(); ++at) {
      examine(at->first);
    }
    // If there is room already, something else keeps the task from it.
    if (!best || (best->plan.victims.empty() && !spec.settings.gang)) break;
    const RoomPlan& plan = best->plan;
    for (const TaskId& victim : plan.victims) search.exclude(victim);
    free[plan.agent] = plan.left - spec.resources;
    search.expect(spec, 1);
    agents.add_tasks(*state_.find(plan.agent), job, stage.second, 1);
    plans.push_back(std::move(best->plan));
  }
  return plans;
}

bool RoomMaker::may_replace_own(Time now, const StageKey& stage, const JobSpec& job,
                                const Allocator& allocator) {
  if (EvictionSearch(state_, allocator).may_have_more(job, stage.second)) return true;
  pause(now, stage);
  return false;
}

bool RoomMaker::use(const AgentId& agent, const StageKey& stage, Allocator& allocator) {
  const auto kept = kept_.find(agent);
  if (kept == kept_.end() || kept->second.stage != stage) return false;
  if (--kept->second.instances > 0) return false;
  release(agent, allocator);
  return true;
}

std::string RoomMaker::what_for(const StageKey& stage) const {
  std::size_t tasks = 0;
  std::string agents;
  for (const auto& [agent, kept] : kept_) {
    if (kept.stage != stage || kept.evictions.empty()) continue;
    tasks += kept.evictions.size();
    if (agents.size() < 100) agents += (agents.empty() ? "" : ", ") + agent.value();
  }
  if (tasks == 0) return {};
  return "waits until " + std::to_string(tasks) + " less important task" +
         (tasks == 1 ? " has" : "s have") + " ended on " + agents;
}

Time RoomMaker::deadline(Time now) const {
  Time next = time_never;
  for (const auto& [agent, kept] : kept_) {
    next =
        std::min(next, kept.evictions.empty() ? kept.until : std::min(kept.until, kept.repeat_at));
  }
  const auto pause = pause_ends_.upper_bound(now);
  return pause == pause_ends_.end() ? next : std::min(next, pause->first);
}

}  // namespace cluster::jobs
