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
  for (const auto& [importance, jobs] : jobs_in_turn()) {
    for (const JobQueueKey& order : jobs) {
      const JobProgress& book = instances_.jobs().at(order);
      const JobSpec& job = instances_.record(order).spec;
      for (std::size_t i = 0; i < book.stages.size(); ++i) {
        const StageKey stage{order, i};
        const StageSpec& spec = job.stages[i];
        const std::uint32_t waiting = JobInstances::launchable(book, book.stages[i]);
        if (waiting == 0) continue;
        if (!spec.settings.colocate.empty() && round.groups.contains(spec.settings.project))
          continue;
        if (!may_evict(spec) &&
            (refused_.contains(stage) || !is_within_guarantee(spec, round.market.allocator)))
          continue;
        if (!room_maker_.is_due(now, stage, waiting)) continue;
        if (refused_.contains(stage) &&
            !room_maker_.may_replace_own(now, stage, job, round.market.allocator)) {
          if (round.market.has_time()) continue;
          round.next = now;
          return;
        }
        if (!registry::launch_obstacle(registry_, instances_.record(order), spec).empty()) continue;
        std::set<AgentId> homes;
        if (!spec.settings.colocate.empty() && !homes_.home_of(job, 0, i)) {
          if (!round.group_rooms.why_waiting(spec).empty()) continue;
          homes = round.group_rooms.agents_for(spec);
        }
        if (const auto group = find_group_home(registry_, spec.settings))
          homes.insert(group->agent);
        if (const auto home = homes_.home_of(job, 0, i); home && volumes_of(job, 0).empty())
          homes = {*home};
        std::map<std::pair<std::uint32_t, AgentId>, Resources> released;
        for (const std::uint32_t index : book.stages[i].ready) {
          if (volumes_of(job, index).empty()) break;
          const std::optional<AgentId> home = homes_.home_of(job, index);
          if (!home) continue;
          homes.insert(*home);
          // What is reserved for the instance need not be taken from other tasks.
          Resources own = reservations_.release(round.market.allocator, job.service, index, *home);
          if (own.empty()) continue;
          released[{index, *home}] = std::move(own);
          rooms_.refresh(*home, round.market);
        }
        StageAgents agents = agents_of(stage, true, homes);
        room_maker_.make(now, stage, job, waiting, agents, rooms_, round.market,
                         round.effects.evictions);
        for (const auto& [place, own] : released) {
          reservations_.restore(round.market.allocator, job.service, place.first, place.second,
                                own);
          rooms_.refresh(place.second, round.market);
        }
        if (round.market.has_time()) continue;
        round.next = now;
        return;
      }
    }
  }
}

}  // namespace cluster::jobs
