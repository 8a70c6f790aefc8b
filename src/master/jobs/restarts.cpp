// Places the instances for which room is kept (kept_rooms.hpp), before any other job has its turn.
#include <algorithm>

#include "master/jobs/round.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::jobs {

void JobCore::serve_restarts(Time now, Round& round) {
  while (const std::optional<RoomOwner> owner = kept_.take_next()) {
    for (const JobQueueKey& order : kept_.jobs_of(*owner)) {
      if (count_waiting({order, owner->second}) > 0)
        use_kept_rooms(now, {order, owner->second}, round);
    }
    if (round.market.has_time()) continue;
    round.next = now;
    return;
  }
}

// The instances choose among all agents as usual, and each launch uses up one room.
void JobCore::use_kept_rooms(Time now, const StageKey& stage, Round& round) {
  Allocator& allocator = round.market.allocator;
  const RoomOwner owner = room_owner_of(instances_.record(stage.first).spec, stage.second);
  std::vector<KeptRoom> rooms = kept_.release(owner, allocator);
  std::set<AgentId> agents;
  std::size_t held = 0;
  for (const KeptRoom& room : rooms) {
    if (room.held.empty()) continue;
    ++held;
    agents.insert(room.agent);
    if (room.job == stage.first.job) round.former_agents.insert(room.agent);
  }
  for (const AgentId& agent : agents) {
    allocator.set_kept(agent, true);  // No framework comes first.
    rooms_.refresh(agent, round.market);
  }
  round.were_starved.erase(stage);
  round.open[stage.first] = {stage.second};
  const std::size_t first = round.effects.launches.size();
  const std::size_t placed = round.placed;
  while (round.placed < placed + held && instances_.launching_count() < tuning_.launching_max) {
    if (!place_next(now, stage.first, round)) break;
  }
  std::ranges::stable_partition(rooms, [](const KeptRoom& room) { return !room.held.empty(); });
  std::size_t moved = round.placed - placed;
  for (std::size_t i = first; i < round.effects.launches.size(); ++i) {
    const auto used = std::ranges::find(rooms, round.effects.launches[i].agent, &KeptRoom::agent);
    if (used == rooms.end()) continue;
    rooms.erase(used);
    --moved;
  }
  rooms.resize(rooms.size() - std::min(rooms.size(), moved));
  kept_.restore(owner, std::move(rooms), now, allocator);
  for (const AgentId& agent : agents) {
    allocator.set_kept(agent, room_maker_.keeps_room_on(agent));
    rooms_.refresh(agent, round.market);
  }
  round.former_agents.clear();
  round.open.erase(stage.first);
  round.agents.forget(stage);
  if (round.placed == placed) {
    rooms_.collect(allocator);  // A failed attempt is no reason for another one.
  } else if (instances_.has_demand()) {
    round.next = now;  // Blocked classes have not seen what is left over.
  }
}

// A task that could preempt an instance also takes its kept room.
void JobCore::take_kept_rooms(Time now, const StageKey& stage, StageAgents& agents, Round& round) {
  const JobSpec& job = instances_.record(stage.first).spec;
  const StageSpec& spec = job.stages[stage.second];
  Allocator& allocator = round.market.allocator;
  const auto yields = [&](const KeptRoom& room) {
    if (!agents.suitability_of(room.agent)) return false;
    const bool is_owed = room.account.is_evictable &&
                         allocator.is_guaranteed(role_of(spec), spec.resources, room.account.role);
    return (is_owed || registry::may_preempt_in(registry_, job, stage.second, room.importance,
                                                room.account.role)) &&
           allocator.can_spare(room.account.role, room.held, role_of(spec));
  };
  for (const AgentId& agent : kept_.give_up(yields, allocator)) {
    rooms_.refresh(agent, round.market);
    round.next = now;
  }
}

}  // namespace cluster::jobs
