#include "master/jobs/round/preemption.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "master/state/team_importance.hpp"

namespace cluster::jobs {

void Preemption::make_room() {
  std::map<std::pair<Precedence, Precedence>, JobTurns, std::greater<>> levels;
  const auto add = [&](const JobClass& its_class) {
    levels.try_emplace({its_class.precedence, its_class.in_team}, parts_.served)
        .first->second.add(*parts_.instances.waiting().classes().find(its_class));
  };
  for (const auto& [its_class, was_blocked] : parts_.failures.blocked().active()) add(its_class);
  for (const auto& [its_class, blockage] : parking_.preempting()) add(its_class);
  for (auto& [precedence, turns] : levels) {
    while (!turns.empty()) {
      const JobQueueKey& order = turns.job();
      ++parts_.counts.visited;
      for (std::size_t i = 0; i < parts_.instances.jobs().at(order).stages.size(); ++i) {
        if (!make_room_for({order, i}) || round_.market.has_time()) continue;
        round_.next = round_.now;
        return;
      }
      const auto parked = parking_.preempting().find(turns.job_class().first);
      const auto until = parked == parking_.preempting().end()
                             ? std::nullopt
                             : pause_of_class(turns.job_class(), order);
      if (!until) {
        turns.pop_job();
        continue;
      }
      Blockage blockage = parked->second;
      blockage.until = *until;
      parts_.failures.blocked().block(parked->first, std::move(blockage));
      turns.pop_class();
    }
  }
}

// Returns until when no job of the class needs a search for victims, because this one has found
// none. None: it is not paused, or another job could fare better.
std::optional<Time> Preemption::pause_of_class(const JobTurns::Class& jobs,
                                               const JobQueueKey& order) const {
  const JobProgress& book = parts_.instances.jobs().at(order);
  const JobSpec& job = parts_.instances.record(order).spec;
  const auto& awaited = parts_.backfill.awaited();
  bool is_typical =
      parts_.instances.names().apart_from(job).empty() &&
      (!awaited || awaited->stage.first == order || !jobs.second.contains(awaited->stage.first));
  std::optional<Time> until;
  for (std::size_t i = 0; i < book.stages.size(); ++i) {
    if (JobInstances::launchable(book, book.stages[i]) == 0) continue;
    is_typical &= book.stages[i].running == 0;
    until = std::min(until.value_or(time_never), parts_.room_maker.paused_until({order, i}));
  }
  return until > round_.now && (is_typical || jobs.second.size() == 1) ? until : std::nullopt;
}

// Returns true if it has searched for victims, which takes time.
bool Preemption::make_room_for(const StageKey& stage) {
  const auto& [order, i] = stage;
  const JobProgress& book = parts_.instances.jobs().at(order);
  const std::uint32_t waiting = JobInstances::launchable(book, book.stages[i]);
  if (waiting == 0) return false;
  const JobSpec& job = parts_.instances.record(order).spec;
  const StageSpec& spec = job.stages[i];
  if (!spec.settings.colocate.empty() && round_.groups.contains(spec.settings.project))
    return false;
  const bool is_refused = !parts_.failures.of(stage).refusal.empty();
  if (!can_outrank(job, i, round_.market.allocator) &&
      (is_refused || !is_within_guarantee(spec, round_.market.allocator)))
    return false;
  if (!parts_.room_maker.is_due(round_.now, stage, waiting)) return false;
  if (!parts_.refusal_of_ports(stage, round_.market).empty()) return false;
  if (!round_.array_shares.refusal(parts_.state, parts_.instances, spec).empty()) return false;
  const Hold* limit =
      parts_.ledger.limit_against(parts_.instances.record(order), i, round_.market.allocator);
  if (limit != nullptr && limit->holder.kind == HoldKind::gathering) return false;
  if (is_refused &&
      !parts_.room_maker.may_replace_own(round_.now, stage, job, round_.market.allocator))
    return true;
  if (!parts_.launch_obstacle(stage).empty()) return false;
  std::set<AgentId> homes;
  if (!spec.settings.colocate.empty() && !parts_.homes.home_of(job, 0, i)) {
    if (!round_.group_rooms.why_waiting(spec).empty()) return false;
    homes = round_.group_rooms.agents_for(spec);
  }
  if (const auto group = find_group_home(parts_.state, spec.settings)) homes.insert(group->agent);
  if (const auto home = parts_.homes.home_of(job, 0, i); home && volumes_of(job, 0).empty())
    homes = {*home};
  std::map<std::pair<std::uint32_t, AgentId>, Resources> released;
  for (const std::uint32_t index : book.stages[i].ready) {
    if (volumes_of(job, index).empty()) break;
    const std::optional<AgentId> home = parts_.homes.home_of(job, index);
    if (!home) continue;
    homes.insert(*home);
    // The instance's reserved resources need not be taken from other tasks.
    Resources own = parts_.reservations.release(round_.market.allocator, job.service, index, *home);
    if (own.empty()) continue;
    released[{index, *home}] = std::move(own);
    parts_.rooms.refresh(*home, round_.market);
  }
  StageAgents agents = parts_.agents_of(stage, true, homes);
  const Holder owner = restart_holder_of(job, i);
  Ledger::Rows kept;
  if (job.kind == JobKind::service) kept = parts_.kept.release(owner, round_.market.allocator);
  const auto refresh_kept = [&] {
    for (const Hold& room : kept) {
      if (!room.held.empty()) parts_.rooms.refresh(room.agent, round_.market);
    }
  };
  refresh_kept();
  take_kept_rooms(stage, agents);
  parts_.room_maker.make(round_.now, stage, job, waiting, agents, round_.market,
                         round_.effects.evictions);
  parts_.kept.restore(owner, kept, round_.now, round_.market.allocator);
  refresh_kept();
  for (const auto& [place, own] : released) {
    parts_.reservations.restore(round_.market.allocator, job.service, place.first, place.second,
                                own);
    parts_.rooms.refresh(place.second, round_.market);
  }
  return true;
}

// A task that could preempt an instance also takes its kept room.
void Preemption::take_kept_rooms(const StageKey& stage, StageAgents& agents) {
  const JobSpec& job = parts_.job_of(stage);
  const StageSpec& spec = job.stages[stage.second];
  Allocator& allocator = round_.market.allocator;
  const auto yields = [&](const Hold& room) {
    if (!agents.suitability_of(room.agent)) return false;
    const bool is_owed = room.account.is_evictable &&
                         allocator.is_guaranteed(role_of(spec), spec.resources, room.account.role);
    return (is_owed || registry::may_preempt_in(parts_.state, job, stage.second, room.importance,
                                                room.account.role)) &&
           allocator.can_spare(room.account.role, room.held, role_of(spec));
  };
  for (const AgentId& agent : parts_.kept.give_up(yields, allocator)) {
    parts_.rooms.refresh(agent, round_.market);
    round_.next = round_.now;
  }
}

}  // namespace cluster::jobs
