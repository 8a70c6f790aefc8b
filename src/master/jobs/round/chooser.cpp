#include "master/jobs/round/chooser.hpp"

#include <algorithm>
#include <iterator>

#include "base/reasons/reasons.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/kept_files.hpp"
#include "master/jobs/volume_locations.hpp"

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
const AgentRecord* Chooser::choose(const StageKey& stage, bool may_wait) {
  const JobRecord& record = parts_.instances.record(stage.first);
  const StageSpec& spec = record.spec.stages[stage.second];
  if (!parts_.launch_obstacle(stage).empty()) return nullptr;
  if (const auto streak = streaks_.find(stage); streak != streaks_.end()) {
    if (const AgentRecord* agent = streak->second.next(spec)) return agent;
    streaks_.erase(streak);
  }
  // Nothing that has changed since can help.
  if (parts_.failures.stays_starved(stage) && !parts_.rooms.has_new(spec)) return nullptr;
  StageAgents* agents = compared_.find(stage);
  // Room that is kept for some tasks, and rules of other jobs, make a difference between stages.
  if (agents == nullptr && !parts_.ledger.holds_agents() &&
      parts_.instances.names().apart_from(record.spec).empty()) {
    agents = compared_.find_alike(stage, record.spec);
  }
  if (agents == nullptr) {
    if (const AgentRecord* emptiest = choose_emptiest(stage)) {
      parts_.failures.forget_starved(stage);
      return emptiest;
    }
    if (parts_.rooms.is_full_for(spec)) return nullptr;
    agents = &compared_.add(stage, parts_.agents_of(stage, false));
    for (const AgentRecord* agent : gang_) {
      agents->add_tasks(*agent, record.spec, stage.second, 1);
    }
  }
  const auto best = agents->choose();
  if (!best) {
    if (!agents->rules().empty()) {
      parts_.failures.forbid(stage, *agents);
    } else if (spec.settings.executor.empty()) {
      parts_.failures.starve(stage);
    }
    return nullptr;
  }
  parts_.failures.forget_starved(stage);
  // Rules, holds and kept room are checked for each task.
  if (agents->can_be_shared() && !parts_.ledger.holds_agents()) {
    const StageProgress& progress = parts_.progress_of(stage);
    const std::uint32_t length = streak_length(record.spec, stage.second, progress,
                                               parts_.rooms.all().size(), round_.market.allocator);
    if (length > 1) streaks_.emplace(stage, Streak(*best, length));
  }
  if (best->is_best || spec.settings.gang || !may_wait) return best->agent;
  if (former_agents_.contains(best->agent->id)) return best->agent;
  const Time until =
      parts_.instances.hold(stage.first, stage.second, round_.now) + parts_.tuning.spread_wait;
  if (round_.now >= until) return best->agent;
  round_.wake_at(until);
  return nullptr;
}

// True if other tasks have a say in where those of the stage run.
bool Chooser::has_rules(const JobSpec& job, const StageSpec& stage) const {
  return !stage.settings.placement.empty() || !stage.settings.executor.empty() ||
         stage.settings.gang || !parts_.instances.names().apart_from(job).empty();
}

// Returns the agent that a comparison of all would choose, if one of the emptiest is as good as any
// can be. Null: all have to be compared.
const AgentRecord* Chooser::choose_emptiest(const StageKey& stage) {
  constexpr std::size_t agents_min = 16;
  constexpr std::size_t candidates_max = 500;
  const JobSpec& job = parts_.job_of(stage);
  const StageSpec& spec = job.stages[stage.second];
  const StageProgress& progress = parts_.progress_of(stage);
  // One comparison serves many tasks at less cost.
  if (parts_.rooms.all().size() < std::max(agents_min, 4 * progress.ready.size()) ||
      spec.resources.scalar("gpus") > Scalar() || has_rules(job, spec) ||
      parts_.ledger.has(HoldKind::booking) ||
      (uses_reserved(spec) && !parts_.rooms.with_reserves().empty()))
    return nullptr;
  parts_.instances.count_agents(stage.first, stage.second);
  std::vector<const StageProgress*> versions{&progress};
  for (const JobQueueKey& other : parts_.instances.names().called(job.service)) {
    if (other == stage.first || parts_.instances.record(other).spec.service != job.service)
      continue;
    parts_.instances.count_agents(other, 0);
    versions.push_back(&parts_.instances.jobs().at(other).stages.front());
  }
  std::size_t candidates = 0;
  for (const auto& [rank, room] : parts_.rooms.by_cpus(spec)) {
    const AgentId& id = rank.second;
    if (room->is_closed || room->has_problem) continue;
    if (++candidates > candidates_max || room->free_for(spec).cpus() < spec.resources.cpus()) break;
    if (room->free.scalar("gpus") > Scalar()) continue;  // These tend to be the emptiest.
    const bool has_own =
        std::ranges::any_of(versions, [&](const auto* one) { return one->on.contains(id); });
    if (has_own && job.kind == JobKind::service) continue;
    const AgentRecord* agent = find_fitting(stage, id, *room);
    if (agent == nullptr || agent->total.scalar("gpus") > Scalar()) continue;
    return has_own ? nullptr : agent;  // A batch's own tasks decide only between equal agents.
  }
  return nullptr;
}

// Like `choose`, but returns the avoided agent only if there is no other. An instance that avoids
// one also avoids those where some user's launches have failed, and so does a gang. Others do not,
// or that user's mistake would decide where they run.
const AgentRecord* Chooser::choose_apart_from(const AgentId& avoided, const StageKey& stage) {
  const AgentRecord* best = choose(stage);
  if (!avoided && !parts_.spec_of(stage).settings.gang) return best;
  constexpr std::size_t skipped_max = 64;
  std::vector<AgentRoom*> skipped;
  for (const AgentRecord* next = best; next != nullptr && skipped.size() < skipped_max;
       next = choose(stage, false)) {
    const bool is_suspect = next->id == avoided || round_.market.facts_of(next->id).skips_trials;
    if (!is_suspect || best->id == avoided) best = next;
    if (!is_suspect) break;
    skipped.emplace_back(parts_.rooms.find(next->id))->is_closed = true;
  }
  for (AgentRoom* room : skipped) open_again(*room, stage);
  return best;
}

// Returns this agent if it has room and all rules allow it, or else null.
const AgentRecord* Chooser::choose_only(const AgentId& agent, const StageKey& stage) {
  const JobSpec& job = parts_.job_of(stage);
  if (!has_rules(job, job.stages[stage.second])) return choose_home(stage, agent);
  std::vector<AgentRoom*> others;
  for (auto& [id, room] : parts_.rooms.all()) {
    if (id != agent && !std::exchange(room.is_closed, true)) others.push_back(&room);
  }
  streaks_.erase(stage);
  const AgentRecord* chosen = choose(stage, false);
  streaks_.erase(stage);
  for (AgentRoom* room : others) open_again(*room, stage);
  return chosen;
}

const AgentRecord* Chooser::choose_anywhere(const StageKey& stage, const JobRecord& job,
                                            std::uint32_t index,
                                            const std::vector<AgentRoom*>& excluded) {
  const StageSpec& spec = job.spec.stages[stage.second];
  const StageProgress& progress = parts_.progress_of(stage);
  const AgentId preferred = preferred_volume_agent(parts_.state, spec.settings);
  const Instance& instance = progress.instances[index];
  const AgentRecord* last = instance.with_files ? parts_.state.find(instance.with_files) : nullptr;
  if (last != nullptr && std::ranges::count(excluded, parts_.rooms.find(last->id)) == 0 &&
      last->state == AgentRecord::State::registered &&
      last->service == AgentRecord::Service::active) {
    if (const AgentRecord* same = choose_only(last->id, stage)) return same;
    // After a restart of the cluster, that agent may connect later than others.
    if (const Time until = instance.since + std::chrono::seconds(10); round_.now < until) {
      round_.wake_at(until);
      return nullptr;
    }
  }
  if (last != nullptr && last->state != AgentRecord::State::gone &&
      was_stopped_with_files(parts_.state, job, index)) {
    parts_.failures.refuse(stage, reasons::volume_agent_unavailable(last->id.value()) +
                                      ", which has its kept files; to start without them, remove "
                                      "the service and deploy it again");
    round_.wake_at(round_.now + std::chrono::seconds(2));
    return nullptr;
  }
  const auto choose_without = [&](std::vector<AgentRoom*> kept) {
    std::string why_stale;
    for (const auto& [agent, volume] :
         find_stale_holders(parts_.state, round_.market, spec.settings)) {
      AgentRoom* room = parts_.rooms.find(agent);
      if (room == nullptr || room->is_closed || !has_room_for(spec, room->free_for(spec))) continue;
      kept.push_back(room);
      why_stale = "the copy of its volume on agent " + agent.value() +
                  " is stale; `cluster volumes remove " + volume + " --agent " + agent.value() +
                  "` lets it start there without data";
    }
    std::ranges::copy(rooms_of_absent(job, progress, index, parts_.homes, parts_.rooms),
                      std::back_inserter(kept));
    kept.insert(kept.end(), excluded.begin(), excluded.end());
    for (AgentRoom* room : kept) room->is_closed = true;
    const AgentRecord* best = preferred ? choose_home(stage, preferred) : nullptr;
    if (best == nullptr) best = choose_apart_from(progress.instances[index].avoided, stage);
    for (AgentRoom* room : kept) open_again(*room, stage);
    if (best == nullptr && !why_stale.empty()) {
      parts_.failures.refuse(stage, reasons::volume_unavailable.of(std::move(why_stale)));
      round_.wake_at(round_.now + std::chrono::seconds(2));
    }
    return best;
  };
  if (std::string why = round_.group_rooms.why_waiting(spec); !why.empty()) {
    parts_.failures.refuse(stage, reasons::colocation_pending.of(std::move(why)));
  } else {
    const std::vector<AgentRoom*> for_groups = round_.group_rooms.excluded_for(spec);
    const AgentRecord* best = choose_without(for_groups);
    if (best != nullptr || for_groups.empty()) return best;
    if (!round_.group_rooms.is_binding(spec)) return choose_without({});
  }
  // No event tells that a group has become smaller, or that the last pool was removed.
  round_.wake_at(round_.now + std::chrono::seconds(5));
  return nullptr;
}

// Opens a room that was closed for one choice, and forgets what was computed without it.
void Chooser::open_again(AgentRoom& room, const StageKey& stage) {
  parts_.rooms.reopen(room);
  compared_.forget(stage);
  parts_.failures.forget_starved(stage);
  parts_.failures.forget_forbidden(stage);
}

const AgentRecord* Chooser::choose_home(const StageKey& stage, const AgentId& home) {
  const AgentRoom* room = parts_.rooms.find(home);
  if (room == nullptr || room->is_closed) return nullptr;
  const AgentRecord* agent = find_fitting(stage, home, *room);
  return agent != nullptr && parts_.launch_obstacle(stage).empty() ? agent : nullptr;
}

// Returns the agent if all filters let it pass, or else null.
const AgentRecord* Chooser::find_fitting(const StageKey& stage, const AgentId& id,
                                         const AgentRoom& room) {
  const StageSpec& spec = parts_.spec_of(stage);
  const Resources& free = room.free_for(spec);
  const AgentRecord* agent = has_room_for(spec, free) ? parts_.state.find(id) : nullptr;
  if (agent == nullptr) return nullptr;
  auto filters = filters_.find(stage);
  if (filters == filters_.end()) filters = filters_.emplace(stage, parts_.filters_of(stage)).first;
  return filters->second.judge({*agent, parts_.rooms.features_of(id), &free}).fits() ? agent
                                                                                     : nullptr;
}

}  // namespace cluster::jobs
