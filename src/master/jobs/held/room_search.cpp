#include "master/jobs/held/room_search.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "master/jobs/time_limits.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/teams.hpp"

namespace cluster::jobs {
namespace {

constexpr std::size_t searched_max = 2'000;  // A search looks at so many agents.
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

}  // namespace cluster::jobs
