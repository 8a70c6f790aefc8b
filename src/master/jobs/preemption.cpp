// Decides which waiting stages may preempt tasks, and where. room_maker.hpp chooses the victims.
#include "master/jobs/colocations.hpp"
#include "master/jobs/round.hpp"
#include "master/jobs/task.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/quota_rules.hpp"

namespace cluster::jobs {

bool JobCore::is_within_guarantee(const StageSpec& stage, const Allocator& allocator) {
  return !stage.settings.role.empty() &&
         allocator.is_guaranteed(role_of(stage), stage.resources, "*");
}

// Ends less important tasks for the instances that have found no place.
void JobCore::make_room(Time now, Round& round) {
  std::map<std::pair<Precedence, Precedence>, JobTurns, std::greater<>> levels;
  const auto add = [&](const JobClass& its_class) {
    levels.try_emplace({its_class.precedence, its_class.in_team}, served_)
        .first->second.add(*instances_.waiting().classes().find(its_class));
  };
  for (const auto& [its_class, was_blocked] : blocked_.active()) add(its_class);
  for (const auto& [its_class, blockage] : round.preempting) add(its_class);
  for (auto& [precedence, turns] : levels) {
    while (!turns.empty()) {
      const JobQueueKey& order = turns.job();
      ++counts_.visited;
      for (std::size_t i = 0; i < instances_.jobs().at(order).stages.size(); ++i) {
        if (!make_room_for(now, {order, i}, round) || round.market.has_time()) continue;
        round.next = now;
        return;
      }
      const auto parked = round.preempting.find(turns.job_class().first);
      const auto until = parked == round.preempting.end()
                             ? std::nullopt
                             : pause_of_class(now, turns.job_class(), order);
      if (!until) {
        turns.pop_job();
        continue;
      }
      parked->second.until = *until;
      blocked_.block(parked->first, parked->second);
      turns.pop_class();
    }
  }
}

// Returns until when no job of the class needs a search for victims, because this one has found
// none. None: it is not paused, or another job could fare better.
std::optional<Time> JobCore::pause_of_class(Time now, const JobTurns::Class& jobs,
                                            const JobQueueKey& order) const {
  const JobProgress& book = instances_.jobs().at(order);
  const JobSpec& job = instances_.record(order).spec;
  const auto& awaited = holds_.awaited();
  bool is_typical =
      instances_.names().apart_from(job).empty() &&
      (!awaited || awaited->stage.first == order || !jobs.second.contains(awaited->stage.first));
  std::optional<Time> until;
  for (std::size_t i = 0; i < book.stages.size(); ++i) {
    if (JobInstances::launchable(book, book.stages[i]) == 0) continue;
    is_typical &= book.stages[i].running == 0;
    until = std::min(until.value_or(time_never), room_maker_.paused_until({order, i}));
  }
  return until > now && (is_typical || jobs.second.size() == 1) ? until : std::nullopt;
}

// Returns true if it has searched for victims, which takes time.
bool JobCore::make_room_for(Time now, const StageKey& stage, Round& round) {
  const auto& [order, i] = stage;
  const JobProgress& book = instances_.jobs().at(order);
  const std::uint32_t waiting = JobInstances::launchable(book, book.stages[i]);
  if (waiting == 0) return false;
  const JobSpec& job = instances_.record(order).spec;
  const StageSpec& spec = job.stages[i];
  if (!spec.settings.colocate.empty() && round.groups.contains(spec.settings.project)) return false;
  const bool is_refused = !failure_of(stage).refusal.empty();
  if (!can_outrank(job, i, round.market.allocator) &&
      (is_refused || !is_within_guarantee(spec, round.market.allocator)))
    return false;
  if (!room_maker_.is_due(now, stage, waiting)) return false;
  if (!refusal_of_ports(stage, round.market).empty()) return false;
  if (!round.array_shares.refusal(registry_, instances_, spec).empty()) return false;
  if (holds_.keeps_limit_from(stage, round.market.allocator)) return false;
  if (is_refused && !room_maker_.may_replace_own(now, stage, job, round.market.allocator))
    return true;
  if (!registry::launch_obstacle(registry_, instances_.record(order), spec).empty()) return false;
  std::set<AgentId> homes;
  if (!spec.settings.colocate.empty() && !homes_.home_of(job, 0, i)) {
    if (!round.group_rooms.why_waiting(spec).empty()) return false;
    homes = round.group_rooms.agents_for(spec);
  }
  if (const auto group = find_group_home(registry_, spec.settings)) homes.insert(group->agent);
  if (const auto home = homes_.home_of(job, 0, i); home && volumes_of(job, 0).empty())
    homes = {*home};
  std::map<std::pair<std::uint32_t, AgentId>, Resources> released;
  for (const std::uint32_t index : book.stages[i].ready) {
    if (volumes_of(job, index).empty()) break;
    const std::optional<AgentId> home = homes_.home_of(job, index);
    if (!home) continue;
    homes.insert(*home);
    // The instance's reserved resources need not be taken from other tasks.
    Resources own = reservations_.release(round.market.allocator, job.service, index, *home);
    if (own.empty()) continue;
    released[{index, *home}] = std::move(own);
    rooms_.refresh(*home, round.market);
  }
  StageAgents agents = agents_of(stage, true, homes);
  const RoomOwner owner = room_owner_of(job, i);
  std::vector<KeptRoom> kept;
  if (job.kind == JobKind::service) kept = kept_.release(owner, round.market.allocator);
  const auto refresh_kept = [&] {
    for (const KeptRoom& room : kept) {
      if (!room.held.empty()) rooms_.refresh(room.agent, round.market);
    }
  };
  refresh_kept();
  take_kept_rooms(now, stage, agents, round);
  room_maker_.make(now, stage, job, waiting, agents, rooms_, round.market, round.effects.evictions);
  kept_.restore(owner, kept, now, round.market.allocator);
  refresh_kept();
  for (const auto& [place, own] : released) {
    reservations_.restore(round.market.allocator, job.service, place.first, place.second, own);
    rooms_.refresh(place.second, round.market);
  }
  return true;
}

}  // namespace cluster::jobs
