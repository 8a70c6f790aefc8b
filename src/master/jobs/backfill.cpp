#include "master/jobs/backfill.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "master/jobs/core.hpp"
#include "master/jobs/time_limits.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/teams.hpp"

namespace cluster::jobs {
namespace {

// A search looks at so many agents, and a round tries so many stages.
constexpr std::size_t searched_max = 2'000;
constexpr std::size_t held_tries_max = 3;
constexpr Duration search_interval = std::chrono::seconds(10);
constexpr Duration search_pause = std::chrono::seconds(1);
// With more classes, it is not each round that looks for the first jobs.
constexpr std::size_t classes_each_round = 20;
constexpr Duration look_pause = std::chrono::seconds(1);

constexpr WallTime unknown_end = WallTime::max();

struct ComingEnd {
  WallTime at{};
  const TaskRecord* task = nullptr;
};

struct SearchedAgent {
  const AgentRecord* record = nullptr;
  Resources free{};
  std::vector<ComingEnd> ends{};  // The earliest first.
  std::size_t awaited = 0;        // `free` includes what so many of them leave.
};

std::vector<ComingEnd> ends_on(const ClusterState& state, const AgentId& agent,
                               const RoomSearch& search) {
  std::vector<ComingEnd> ends;
  const TasksOfAgent* its = state.tasks_of(agent);
  if (its == nullptr) return ends;
  for (const TaskKey& key : its->keys) {
    const TaskRecord* task = state.find(key);
    if (task == nullptr || is_terminal(task->status.state)) continue;
    if (search.is_awaited ? !search.is_awaited(*task) : !task->job) continue;
    const JobRecord* job = task->job ? state.find(task->job->job) : nullptr;
    if (job == nullptr) {
      ends.push_back({unknown_end, task});
      continue;
    }
    const auto end = task->kill_requested ? std::optional(search.now)
                                          : latest_end(*job, task->job->stage, task->launched_at);
    if (!end && job->spec.kind == JobKind::service) continue;
    ends.push_back({end.value_or(unknown_end), task});
  }
  std::ranges::stable_sort(ends, {}, &ComingEnd::at);
  return ends;
}

// Returns when the agent has room for a task; none if it never has.
std::optional<WallTime> await_room(const StageSpec& stage, SearchedAgent& agent, WallTime now) {
  while (!has_room_for(stage, agent.free)) {
    if (agent.awaited == agent.ends.size()) return std::nullopt;
    agent.free += usable_after(stage, *agent.ends[agent.awaited++].task);
  }
  return agent.awaited == 0 ? now : std::max(now, agent.ends[agent.awaited - 1].at);
}

}  // namespace

std::optional<AwaitedRoom> find_room(const ClusterState& state, const StageKey& key,
                                     StageAgents& agents, const RoomSearch& search) {
  const WallTime now = search.now;
  std::uint32_t tasks = search.tasks;
  const JobSpec& job = state.find(key.first.job)->spec;
  const StageSpec& stage = job.stages[key.second];
  // When an agent has room, how many tasks have to end for that, and its index.
  using Place = std::tuple<WallTime, std::size_t, std::size_t>;
  std::set<Place> places;
  std::vector<SearchedAgent> searched;
  for (const AgentRecord* record : search.among) {
    const AgentId& id = record->id;
    if (searched.size() == searched_max) break;
    if (!agents.suitability_of(id)) continue;
    SearchedAgent agent{
        .record = record, .free = search.free_on(id), .ends = ends_on(state, id, search)};
    const auto at = await_room(stage, agent, now);
    if (!at) continue;
    places.emplace(*at, agent.awaited, searched.size());
    searched.push_back(std::move(agent));
  }
  AwaitedRoom room{.stage = key};
  WallTime start = WallTime::min();
  bool is_there = true;
  std::vector<Place> forbidden;  // By placement rules, until another task has its place.
  while (tasks > 0 && !places.empty()) {
    const Place place = places.extract(places.begin()).value();
    const auto [at, awaited, index] = place;
    SearchedAgent& agent = searched[index];
    if (!agents.suitability_of(agent.record->id)) {
      forbidden.push_back(place);
      continue;
    }
    room.agents.insert(agent.record->id);
    if (awaited > 0 && at >= start) {
      start = at;
      is_there = false;
      const TaskKey& last = agent.ends[awaited - 1].task->key;
      const bool is_own = registry::team_of(state.tables(), registry::object_of(state, last)) ==
                          registry::team_of_role(state.tables(), role_of(stage));
      room.last_task = is_own ? last.task.value() : "a task of another role";
      room.last_agent = agent.record->id;
    }
    agent.free -= stage.resources;
    agents.add_tasks(*agent.record, job, key.second, 1);
    --tasks;
    if (const auto next = await_room(stage, agent, now)) {
      places.emplace(*next, agent.awaited, index);
    }
    places.insert(forbidden.begin(), forbidden.end());
    forbidden.clear();
  }
  if (room.agents.empty() || (tasks > 0 && stage.settings.gang)) return std::nullopt;
  if (is_there && search.accepts_present) return AwaitedRoom{.stage = key};
  if (is_there) return std::nullopt;
  if (start != unknown_end) room.start = start;
  return room;
}

// True if nothing but too little room keeps tasks of the stage from starting, as far as is known.
bool JobCore::lacks_only_room(const StageKey& stage) const {
  const JobSpec& job = instances_.record(stage.first).spec;
  const TaskSettings& settings = job.stages[stage.second].settings;
  return failure_of(stage).is_about_room() && settings.executor.empty() &&
         volumes_of(job, 0).empty() && settings.colocate.empty() &&
         !homes_.home_of(job, 0, stage.second) &&
         registry::launch_obstacle(registry_, instances_.record(stage.first),
                                   job.stages[stage.second])
             .empty() &&
         room_maker_.what_for(stage).empty();
}

void JobCore::update_stalled(Time now, const JobQueueKey& order) {
  if (!instances_.waiting().jobs().contains(order)) {
    stalled_.erase(stalled_.lower_bound({order, 0}), stalled_.upper_bound({order, SIZE_MAX}));
    return;
  }
  const JobProgress& book = instances_.jobs().at(order);
  const JobSpec& job = instances_.record(order).spec;
  for (std::size_t i = 0; i < book.stages.size(); ++i) {
    // Others take what is free when it is their turn.
    const bool holds_room = job.stages[i].settings.gang || may_evict(job.stages[i]);
    if (holds_room && JobInstances::launchable(book, book.stages[i]) > 0) {
      stalled_.try_emplace({order, i}, now);
    } else {
      stalled_.erase({order, i});
    }
  }
}

// Returns the first few, the most important and oldest first.
std::vector<StageKey> JobCore::stages_to_hold_room_for() const {
  std::map<Precedence, JobTurns, std::greater<>> levels;
  for (const JobClass& its_class : holding_classes_) {
    levels.try_emplace(its_class.precedence, JobQueueKey())
        .first->second.add(*instances_.waiting().classes().find(its_class));
  }
  std::vector<StageKey> first;
  for (auto& [precedence, turns] : levels) {
    while (!turns.empty() && first.size() < held_tries_max) {
      const JobQueueKey& order = turns.job();
      for (auto at = stalled_.lower_bound({order, 0});
           at != stalled_.end() && at->first.first == order; ++at) {
        if (lacks_only_room(at->first)) first.push_back(at->first);
      }
      const Blockage* blockage = blocked_.find(turns.job_class().first);
      if (blockage != nullptr && !blockage->failures.begin()->second.is_about_room()) {
        turns.pop_class();
      } else {
        turns.pop_job();
      }
    }
  }
  return first;
}

Time JobCore::hold_room(Time now, const Market& market) {
  if (holding_classes_.size() > classes_each_round && now < look_at_) return look_at_;
  look_at_ = now + look_pause;

  const std::vector<StageKey> first = stages_to_hold_room_for();
  const std::optional<AwaitedRoom> before = holds_.awaited();
  if (before && (!stalled_.contains(before->stage) || !lacks_only_room(before->stage))) {
    holds_.await(std::nullopt);
    forget_starved();
    return now;  // Others may start where room was held.
  }
  if (first.empty()) return time_never;
  // Where tasks end all the time, another stage is often the first one.
  const bool is_known = searched_for_ == first.front();
  const Time due = searched_at_ + (is_known ? search_interval : search_pause);
  if (now < due) return due;
  holds_.await(std::nullopt);
  std::optional<AwaitedRoom> room;
  for (std::size_t i = 0; i < std::min(first.size(), held_tries_max) && !room; ++i) {
    const StageKey& stage = first[i];
    const bool is_gang = instances_.record(stage.first).spec.stages[stage.second].settings.gang;
    StageAgents agents = agents_of(stage, true);
    const auto free_on = [&](const AgentId& agent) {
      const AgentRoom* its = rooms_.find(agent);
      return its == nullptr
                 ? Resources()
                 : its->free_for(instances_.record(stage.first).spec.stages[stage.second]);
    };
    RoomSearch search{
        .tasks = is_gang ? count_waiting(stage) : 1, .free_on = free_on, .now = wall_};
    for (const auto& [id, agent] : registry_.agents()) search.among.push_back(&agent);
    room = find_room(registry_, stage, agents, search);
    const Time patience = stalled_.at(stage) + tuning_.starving_after;
    if (room && !room->start && patience > now) room.reset();
    if (!market.has_time()) break;
  }
  searched_for_ = first.front();
  searched_at_ = now;
  holds_.await(std::move(room));
  if (before && before != holds_.awaited()) {
    forget_starved();
    return now;
  }
  return now + search_interval;
}

}  // namespace cluster::jobs
