// Chooses the agent for an instance. stage_agents.hpp ranks the candidates.
#include <algorithm>
#include <iterator>

#include "api/rules/stage_needs.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/task_ports.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/kept_files.hpp"
#include "master/jobs/round.hpp"
#include "master/jobs/task.hpp"
#include "master/jobs/volume_locations.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/quota_rules.hpp"

namespace cluster::jobs {

namespace {

// Returns the open rooms to which other instances of an ordered service are about to return. One
// that begins there could keep them from their volumes for ever. Adds the rooms of agents that
// cannot attach this instance's external volumes.
std::vector<AgentRoom*> rooms_of_absent(const JobRecord& job, const StageProgress& progress,
                                        std::uint32_t index, const Homes& homes, auto& rooms) {
  std::vector<AgentRoom*> found;
  if (!job.spec.stages.front().settings.ordered) return found;
  progress.instances.for_each_used([&](std::uint32_t other) {
    const Instance::State state = progress.instances[other].state;
    if (other == index || (state != Instance::State::resting && state != Instance::State::ready))
      return;
    const std::optional<AgentId> home = homes.home_of(job.spec, other);
    AgentRoom* room = home ? rooms.find(*home) : nullptr;
    if (room != nullptr && !room->is_closed) found.push_back(room);
  });
  const auto has_driver = [](const VolumeMount& mount) { return !mount.csi.driver.empty(); };
  if (std::ranges::none_of(job.spec.stages.front().settings.volumes, has_driver)) return found;
  for (auto& [agent, room] : rooms.all()) {
    const std::vector<AgentFeature>* features = rooms.features_of(agent);
    if (room.is_closed || features == nullptr) continue;
    if (!homes.why_inaccessible(job.spec, index, *features).empty()) found.push_back(&room);
  }
  return found;
}

}  // namespace

// Returns the agent for the next instance of a stage, or null if there is none yet.
const AgentRecord* JobCore::choose(Time now, const StageKey& stage, Round& round, bool may_wait) {
  const JobRecord& record = instances_.record(stage.first);
  const StageSpec& spec = record.spec.stages[stage.second];
  if (!registry::launch_obstacle(registry_, record, spec).empty()) return nullptr;
  if (const auto streak = round.streaks.find(stage); streak != round.streaks.end()) {
    if (const AgentRecord* agent = streak->second.next(spec)) return agent;
    round.streaks.erase(streak);
  }
  starved_.insert(round.were_starved.extract(stage));
  // Nothing that has changed since can help.
  if (starved_.contains(stage) && !rooms_.has_new(spec)) return nullptr;
  StageAgents* agents = round.agents.find(stage);
  // Room that is kept for some tasks, and rules of other jobs, make a difference between stages.
  if (agents == nullptr && !room_maker_.keeps_room() && holds_.empty() &&
      instances_.names().apart_from(record.spec).empty()) {
    agents = round.agents.find_alike(stage, record.spec);
  }
  if (agents == nullptr) {
    if (const AgentRecord* emptiest = choose_emptiest(stage, round)) {
      starved_.erase(stage);
      return emptiest;
    }
    if (rooms_.is_full_for(spec)) return nullptr;
    agents = &round.agents.add(stage, agents_of(stage, false));
    for (const AgentRecord* agent : round.gang) {
      agents->add_tasks(*agent, record.spec, stage.second, 1);
    }
  }
  const auto best = agents->choose();
  if (!best) {
    if (!agents->rules().empty()) {
      await_others(record.spec, agents->rules());
      forbidden_[stage] = agents->why_forbidden();
    } else if (spec.settings.executor.empty()) {
      starved_.insert(stage);
    }
    return nullptr;
  }
  starved_.erase(stage);
  // Rules, holds and kept room are checked for each task.
  if (agents->can_be_shared() && holds_.empty() && !room_maker_.keeps_room()) {
    const StageProgress& progress = instances_.jobs().at(stage.first).stages[stage.second];
    const std::uint32_t length = streak_length(record.spec, stage.second, progress,
                                               rooms_.all().size(), round.market.allocator);
    if (length > 1) round.streaks.emplace(stage, Streak(*best, length));
  }
  if (best->is_best || spec.settings.gang || !may_wait) return best->agent;
  if (round.former_agents.contains(best->agent->id)) return best->agent;
  const Time until = instances_.hold(stage.first, stage.second, now) + tuning_.spread_wait;
  if (now >= until) return best->agent;
  round.next = std::min(round.next, until);
  return nullptr;
}

// True if other tasks have a say in where those of the stage run.
bool JobCore::has_rules(const JobSpec& job, const StageSpec& stage) const {
  return !stage.settings.placement.empty() || !stage.settings.executor.empty() ||
         stage.settings.gang || !instances_.names().apart_from(job).empty();
}

// Returns the agent that a comparison of all would choose, if one of the emptiest is as good as any
// can be. Null: all have to be compared.
const AgentRecord* JobCore::choose_emptiest(const StageKey& stage, Round& round) {
  constexpr std::size_t agents_min = 16;
  constexpr std::size_t candidates_max = 500;
  const JobSpec& job = instances_.record(stage.first).spec;
  const StageSpec& spec = job.stages[stage.second];
  const StageProgress& progress = instances_.jobs().at(stage.first).stages[stage.second];
  // One comparison serves many tasks at less cost.
  if (rooms_.all().size() < std::max(agents_min, 4 * progress.ready.size()) ||
      spec.resources.scalar("gpus") > Scalar() || has_rules(job, spec) || holds_.has_bookings() ||
      (uses_reserved(spec) && !rooms_.with_reserves().empty()))
    return nullptr;
  instances_.count_agents(stage.first, stage.second);
  std::vector<const StageProgress*> versions{&progress};
  for (const JobQueueKey& other : instances_.names().called(job.service)) {
    if (other == stage.first || instances_.record(other).spec.service != job.service) continue;
    instances_.count_agents(other, 0);
    versions.push_back(&instances_.jobs().at(other).stages.front());
  }
  const auto [needs, is_new] = round.needs.try_emplace(stage);
  if (is_new) needs->second = needs_of_stage(job, stage.second);
  std::size_t candidates = 0;
  for (const auto& [rank, room] : rooms_.by_cpus(spec)) {
    const AgentId& id = rank.second;
    if (room->is_closed || room->has_problem) continue;
    if (++candidates > candidates_max || room->free_for(spec).cpus() < spec.resources.cpus()) break;
    if (room->free.scalar("gpus") > Scalar()) continue;  // These tend to be the emptiest.
    const bool has_own =
        std::ranges::any_of(versions, [&](const auto* one) { return one->on.contains(id); });
    if (has_own && job.kind == JobKind::service) continue;
    if (!has_room_for(spec, room->free_for(spec)) || !unmet_by(id, needs->second).empty()) continue;
    const AgentRecord* agent = registry_.find(id);
    if (!is_open_for(stage, agent) || agent->total.scalar("gpus") > Scalar() ||
        !PlacementRules::why_never(job, stage.second, *agent).empty())
      continue;
    return has_own ? nullptr : agent;  // A batch's own tasks decide only between equal agents.
  }
  return nullptr;
}

bool JobCore::is_open_for(const StageKey& stage, const AgentRecord* agent) const {
  return agent != nullptr && agent->state == AgentRecord::State::registered &&
         agent->service == AgentRecord::Service::active &&
         !room_maker_.is_kept_for_others(agent->id, stage) &&
         holds_.allows(agent->id, stage, wall_) && !is_gathered_against(agent->id, stage);
}

// Like `choose`, but returns the avoided agent only if there is no other. An instance that avoids
// one also avoids those where some user's launches have failed, and so does a gang. Others do not,
// or that user's mistake would decide where they run.
const AgentRecord* JobCore::choose_apart_from(const AgentId& avoided, Time now,
                                              const StageKey& stage, Round& round) {
  const AgentRecord* best = choose(now, stage, round);
  if (!avoided && !instances_.record(stage.first).spec.stages[stage.second].settings.gang)
    return best;
  constexpr std::size_t skipped_max = 64;
  std::vector<AgentRoom*> skipped;
  for (const AgentRecord* next = best; next != nullptr && skipped.size() < skipped_max;
       next = choose(now, stage, round, false)) {
    const bool is_suspect = next->id == avoided || round.market.facts_of(next->id).skips_trials;
    if (!is_suspect || best->id == avoided) best = next;
    if (!is_suspect) break;
    skipped.emplace_back(rooms_.find(next->id))->is_closed = true;
  }
  for (AgentRoom* room : skipped) open_again(*room, stage, round);
  return best;
}

// Returns this agent if it has room and all rules allow it, or else null.
const AgentRecord* JobCore::choose_only(const AgentId& agent, Time now, const StageKey& stage,
                                        Round& round) {
  const JobSpec& job = instances_.record(stage.first).spec;
  if (!has_rules(job, job.stages[stage.second])) return choose_home(stage, agent);
  std::vector<AgentRoom*> others;
  for (auto& [id, room] : rooms_.all()) {
    if (id != agent && !std::exchange(room.is_closed, true)) others.push_back(&room);
  }
  round.streaks.erase(stage);
  const AgentRecord* chosen = choose(now, stage, round, false);
  round.streaks.erase(stage);
  for (AgentRoom* room : others) open_again(*room, stage, round);
  return chosen;
}

// Returns the agent for an instance that has no home, or null if there is none yet.
const AgentRecord* JobCore::choose_anywhere(Time now, const StageKey& stage, const JobRecord& job,
                                            std::uint32_t index,
                                            const std::vector<AgentRoom*>& excluded, Round& round) {
  const StageSpec& spec = job.spec.stages[stage.second];
  const StageProgress& progress = instances_.jobs().at(stage.first).stages[stage.second];
  const AgentId preferred = preferred_volume_agent(registry_, spec.settings);
  const Instance& instance = progress.instances[index];
  const AgentRecord* last = instance.with_files ? registry_.find(instance.with_files) : nullptr;
  if (last != nullptr && std::ranges::count(excluded, rooms_.find(last->id)) == 0 &&
      last->state == AgentRecord::State::registered &&
      last->service == AgentRecord::Service::active) {
    if (const AgentRecord* same = choose_only(last->id, now, stage, round)) return same;
    // After a restart of the cluster, that agent may connect later than others.
    if (const Time until = instance.since + std::chrono::seconds(10); now < until) {
      round.next = std::min(round.next, until);
      return nullptr;
    }
  }
  if (last != nullptr && last->state != AgentRecord::State::gone &&
      was_stopped_with_files(registry_, job, index)) {
    refused_[stage] =
        reasons::volume_agent_unavailable(last->id.value()) +
        ", which has its kept files; to start without them, remove the service and deploy it again";
    round.next = std::min(round.next, now + std::chrono::seconds(2));
    return nullptr;
  }
  const auto choose_without = [&](std::vector<AgentRoom*> kept) {
    std::string why_stale;
    for (const auto& [agent, volume] : find_stale_holders(registry_, round.market, spec.settings)) {
      AgentRoom* room = rooms_.find(agent);
      if (room == nullptr || room->is_closed || !has_room_for(spec, room->free_for(spec))) continue;
      kept.push_back(room);
      why_stale = "the copy of its volume on agent " + agent.value() +
                  " is stale; `cluster volumes remove " + volume + " --agent " + agent.value() +
                  "` lets it start there without data";
    }
    std::ranges::copy(rooms_of_absent(job, progress, index, homes_, rooms_),
                      std::back_inserter(kept));
    kept.insert(kept.end(), excluded.begin(), excluded.end());
    for (AgentRoom* room : kept) room->is_closed = true;
    const AgentRecord* best = preferred ? choose_home(stage, preferred) : nullptr;
    if (best == nullptr)
      best = choose_apart_from(progress.instances[index].avoided, now, stage, round);
    for (AgentRoom* room : kept) open_again(*room, stage, round);
    if (best == nullptr && !why_stale.empty()) {
      refused_[stage] = reasons::volume_unavailable.of(std::move(why_stale));
      round.next = std::min(round.next, now + std::chrono::seconds(2));
    }
    return best;
  };
  if (std::string why = round.group_rooms.why_waiting(spec); !why.empty()) {
    refused_[stage] = reasons::colocation_pending.of(std::move(why));
  } else {
    const std::vector<AgentRoom*> for_groups = round.group_rooms.excluded_for(spec);
    const AgentRecord* best = choose_without(for_groups);
    if (best != nullptr || for_groups.empty()) return best;
    if (!round.group_rooms.is_binding(spec)) return choose_without({});
  }
  // No event tells that a group has become smaller, or that the last pool was removed.
  round.next = std::min(round.next, now + std::chrono::seconds(5));
  return nullptr;
}

// Opens a room that was closed for one choice, and forgets what was computed without it.
void JobCore::open_again(AgentRoom& room, const StageKey& stage, Round& round) {
  rooms_.reopen(room);
  round.agents.forget(stage);
  starved_.erase(stage);
  forbidden_.erase(stage);
}

// Returns the agent with an instance's volumes, or null if the instance cannot run there now. Rules
// about other tasks say where an instance begins, and not whether it finds its data again.
const AgentRecord* JobCore::choose_home(const StageKey& stage, const AgentId& home) {
  const JobSpec& job = instances_.record(stage.first).spec;
  const StageSpec& spec = job.stages[stage.second];
  const AgentRecord* agent = registry_.find(home);
  const AgentRoom* room = rooms_.find(home);
  const bool is_open = is_open_for(stage, agent) && room != nullptr && !room->is_closed;
  if (!is_open || !has_room_for(spec, room->free_for(spec))) return nullptr;
  if (!unmet_by(home, needs_of_stage(job, stage.second)).empty()) return nullptr;
  if (!registry::launch_obstacle(registry_, instances_.record(stage.first), spec).empty())
    return nullptr;
  return PlacementRules::why_never(job, stage.second, *agent).empty() ? agent : nullptr;
}

}  // namespace cluster::jobs
