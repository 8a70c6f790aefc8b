// Moves instances of ordered services to other agents together with their volumes, in the steps of
// `MoveStep`. The agent that gets the volumes copies them (agentlib/volumes/arrivals.hpp).
//
// No write is lost, because the last copy begins only when no task of the instance can start:
//
//   - The job scheduler proposes no launch after `stopping` is applied. `finishing` is proposed
//     later, so each earlier launch is applied before it, and its task is ended first.
//   - The old agent refuses the last copy while any task uses the volume, also one that the masters
//     have given up.
//
// The old volumes stay the instance's home until the very last command, so a move can fail or be
// cancelled in every step, and the instance then starts where it was.
#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "api/model/evacuation.hpp"
#include "api/model/format.hpp"
#include "master/controllers/services/evacuation/survey.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/controllers/services/round.hpp"
#include "master/jobs/volume_reservations.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::services {
namespace {

// Returns the instance's volumes whose files have to be copied: all but the external ones.
std::vector<std::string> volumes_to_copy(const ServiceVolumes& volumes, const VolumeMove& move,
                                         const std::map<std::uint32_t, Instances>& versions) {
  std::vector<std::string> names;
  for (const VolumeHome& home : volumes.homes) {
    const auto is_external = [&](const Instances& version) {
      const JobSpec& job = version.job->spec;
      return std::ranges::count(volumes_of(job, move.instance), home.volume) >
             std::ranges::count(local_volumes_of(job, move.instance), home.volume);
    };
    const bool is_its = home.instance == move.instance && home.agent == move.from;
    if (is_its && std::ranges::none_of(versions | std::views::values, is_external)) {
      names.push_back(home.volume);
    }
  }
  return names;
}

// Says why the instance's volumes must not be copied; empty if they may.
std::string problem_of_source(const ServiceVolumes& volumes, const VolumeMove& move) {
  if (home_agent(volumes, move.instance).value() != move.from) return "the instance began anew";
  for (const VolumeHome& home : volumes.homes) {
    if (home.instance != move.instance || home.problem.empty()) continue;
    return "volume " + home.volume + ": " + home.problem;
  }
  return {};
}

bool has_unplaced(const ServiceVolumes& volumes, std::uint32_t instances) {
  for (std::uint32_t instance = 0; instance < instances; ++instance) {
    if (home_agent(volumes, instance).empty()) return true;
  }
  return false;
}

// The copy that has arrived becomes the next generation, which makes the source stale.
void record_arrival(VolumeHome& home, const VolumeCopy* source) {
  home.csi.node.clear();  // The task has ended, so its agent has detached the volume.
  home.note.clear();
  const bool has_files = !home.id.empty() || home.origin == VolumeOrigin::chosen ||
                         (source != nullptr && source->csi.driver.empty());
  if (home.origin == VolumeOrigin::empty) {
    begin_generation(home, VolumeOrigin::empty);
  } else if (has_files) {
    begin_generation(home, VolumeOrigin::chosen);
  }
}

}  // namespace

// Returns true if it has proposed something.
bool ServiceCore::move_volumes(Round& round) {
  const ServiceVolumes& volumes = homes_.of(round.name).volumes;
  std::erase_if(round.live.volume_moves,
                [&](const auto& one) { return find_move(volumes, one.first) == nullptr; });
  for (const VolumeMove& move : volumes.moves) {
    if (continue_move(round, move)) return true;
  }
  return begin_move_of_drain(round);
}

// True if a drain of this agent moves the service's instances away.
bool ServiceCore::leaves_with_volumes(const Round& round, const AgentId& home) const {
  const AgentRecord* agent = state_.find(home);
  const Instances* version = round.find(round.goals.front().version);
  return agent != nullptr && is_leaving(*agent) &&
         (round.settings().volume_moves || is_evacuated(*agent)) && version != nullptr &&
         !volumes_of(version->job->spec, 0).empty();
}

bool ServiceCore::is_moving(const TaskRecord& task) const {
  const JobRecord* job = task.job ? state_.find(task.job->job) : nullptr;
  if (job == nullptr || job->spec.service.empty()) return false;
  return move_under_way(homes_.of(job->spec.service).volumes, task.job->index) != nullptr;
}

bool ServiceCore::begin_move_of_drain(Round& round) {
  if (round.service.is_stopping) return false;
  const ServiceVolumes& volumes = homes_.of(round.name).volumes;
  std::optional<VolumeMove> refused;
  bool has_some = false;
  for (const VolumeHome& home : volumes.homes) {
    const bool must_move = home.instance < round.service.instances &&
                           absence_of(state_, home.agent).empty() &&
                           leaves_with_volumes(round, AgentId(home.agent));
    if (!must_move || homes_.evacuations().keeps(AgentId(home.agent), home.volume)) continue;
    if (registry::moves_volume_sets(state_.find(AgentId(home.agent))) &&
        shares_volumes(round.find(round.goals.front().version)->job->spec))
      continue;
    has_some = true;
    // One instance moves at a time. One that is down does not wait, because the others need it.
    const VolumeMove* known = find_move(volumes, home.instance);
    const bool runs = round.version_with_task(home.instance) != nullptr;
    if (runs ? std::ranges::any_of(volumes.moves, is_under_way)
             : known != nullptr && is_under_way(*known))
      continue;
    if (round.at.now < round.live.drain_move_at) break;
    VolumeMove move = new_move(state_, volumes, home.instance, "");
    const Result<AgentId> target = find_target(round, move);
    if (target) {
      move.to = target->value();
      return set_step(round, std::move(move), MoveStep::copying);
    }
    // The reason is stored once, for `cluster why`.
    move.problem = target.error().context;
    if (known == nullptr || known->problem != move.problem) refused = std::move(move);
  }
  if (!has_some) {
    round.live.drain_pause = {};
    round.live.drain_move_at = {};
    round.live.failed_targets.clear();
    return false;
  }
  if (refused) return set_step(round, *refused, MoveStep::failed, refused->problem);
  // Room may become free elsewhere.
  round.wake(std::max(round.live.drain_move_at, round.at.now + tuning_.move_pause / 10));
  return false;
}

bool ServiceCore::continue_move(Round& round, const VolumeMove& move) {
  LiveMove& live = round.live.volume_moves[move.instance];
  if (live.number != move.number || live.step != move.step) {
    if (move.step == MoveStep::failed && !move.to.empty()) {
      Duration& pause = round.live.drain_pause;
      pause = std::clamp(2 * pause, tuning_.move_pause, 32 * tuning_.move_pause);
      round.live.drain_move_at = round.at.now + pause;
      // An agent fails for the second time only if all were tried; then the turn begins anew.
      std::set<AgentId>& failed = round.live.failed_targets;
      if (!failed.emplace(move.to).second) failed = {AgentId(move.to)};
    }
    live = {.number = move.number, .step = move.step, .copy_began = round.at.now};
  }
  if (move.step == MoveStep::failed) {
    const bool can_ask = !move.to.empty() && absence_of(state_, move.to).empty();
    if (can_ask && live.problem.empty()) has_done(round, move, live, wire::VolumeAction::discard);
    return false;
  }

  const ServiceVolumes& volumes = homes_.of(round.name).volumes;
  std::string problem = absence_of(state_, move.from);
  if (problem.empty() && !move.to.empty()) problem = absence_of(state_, move.to);
  if (problem.empty()) problem = live.problem;
  if (std::string own = problem_of_source(volumes, move); !own.empty()) problem = std::move(own);
  if (round.service.is_stopping) problem = "the service was removed";
  if (!problem.empty()) return set_step(round, move, MoveStep::failed, std::move(problem));
  if (move.step == MoveStep::copying) return copy_while_running(round, move, live);

  if (const Instances* version = round.version_with_task(move.instance)) {
    return kill(round, *version, move.instance);
  }
  // Nothing else keeps a task that was given up away from an external volume.
  if (round.news.may_have_strays && round.news.may_have_strays(AgentId(move.from))) {
    round.wake(round.at.now + tuning_.silence_interval);
    return false;
  }
  if (move.step == MoveStep::stopping) return set_step(round, move, MoveStep::finishing);
  if (move.step == MoveStep::finishing) {
    return has_done(round, move, live, wire::VolumeAction::fetch_rest) &&
           set_step(round, move, MoveStep::arriving);
  }
  if (!has_done(round, move, live, wire::VolumeAction::adopt)) return false;
  ServiceVolumes moved = volumes;
  std::erase(moved.moves, move);
  for (VolumeHome& home : moved.homes) {
    if (home.instance != move.instance || home.agent != move.from) continue;
    home.agent = move.to;
    if (state_.format() < registry::format_of_volume_identities) continue;
    const master::VolumeReports* reports = round.news.volumes;
    record_arrival(home,
                   reports == nullptr ? nullptr : reports->find(AgentId(move.from), home.volume));
  }
  logger_.info("volumes moved", "service", round.name, "instance", move.instance, "from", move.from,
               "to", move.to);
  round.live.supersede_at = {};  // The source is marked as stale at once.
  return save(round, moved);
}

bool ServiceCore::copy_while_running(Round& round, const VolumeMove& move, LiveMove& live) {
  if (!live.has_target) {
    const Result<AgentId> target = find_target(round, move);
    if (!target) return set_step(round, move, MoveStep::failed, target.error().context);
    VolumeMove chosen = move;
    chosen.to = target->value();
    // Masters that were restored from a backup would use the numbers of earlier moves again.
    if (round.news.volumes != nullptr && chosen == move) {
      if (!round.is_connected(*target)) {
        round.wake(round.at.now + tuning_.silence_interval);
        return false;
      }
      const VolumeReport* report = round.news.volumes->of(*target);
      if (report != nullptr) chosen.number = std::max(move.number, report->last_move + 1);
    }
    if (chosen != move) return set_step(round, std::move(chosen), MoveStep::copying);
    live.has_target = true;
  }
  if (!has_done(round, move, live, wire::VolumeAction::fetch)) return false;
  const std::vector<VolumeMove>& moves = homes_.of(round.name).volumes.moves;
  if (std::ranges::any_of(moves, holds_back)) return false;
  const bool is_spared = can_spare(round, move.instance);
  if (!is_spared) {
    // The room that this move reserves may be the only room for an instance that it waits for.
    const AgentRecord& source = *state_.find(AgentId(move.from));
    const bool is_drain = is_leaving(source) && !is_evacuated(source);
    if (!is_drain && has_unplaced(homes_.of(round.name).volumes, round.service.instances)) {
      const Time give_way_at = live.copy_began + round.settings().deployment.deadline;
      if (round.at.now >= give_way_at) {
        return set_step(round, move, MoveStep::failed, "another instance still needs an agent");
      }
      round.wake(give_way_at);
    }
    // A drain waits for this instance no longer than for others.
    if (!is_drain) return false;
    if (round.at.now < live.copy_began + tuning_.drain_max) {
      round.wake(live.copy_began + tuning_.drain_max);
      return false;
    }
  }
  // The instance will stand still for what it has written since the last copy began.
  const bool runs = round.version_with_task(move.instance) != nullptr;
  const bool is_old = round.at.now - live.copy_began > tuning_.copy_short;
  if (runs && is_spared && is_old && live.copies < tuning_.copies_max) {
    live.done.clear();
    live.copies += 1;
    live.copy_began = round.at.now;
    round.wake(round.at.now);
    return false;
  }
  // Other tasks may have taken the room meanwhile.
  const Result<AgentId> target = find_target(round, move);
  if (!target) return set_step(round, move, MoveStep::failed, target.error().context);
  return set_step(round, move, MoveStep::stopping);
}

// Returns true if the other agent has done this with all volumes. Otherwise asks it for the next.
bool ServiceCore::has_done(Round& round, const VolumeMove& move, LiveMove& live,
                           wire::VolumeAction action) {
  for (std::string& volume : volumes_to_copy(homes_.of(round.name).volumes, move, round.versions)) {
    if (live.done.contains(volume)) continue;
    if (live.is_asking) return false;
    if (round.at.now < live.ask_at) {
      round.wake(live.ask_at);
      return false;
    }
    live.is_asking = true;
    const AgentRecord* from = state_.find(AgentId(move.from));
    round.effects.volume_requests.push_back(
        {.service = round.name,
         .instance = move.instance,
         .step = move.step,
         .agent = AgentId(move.to),
         .endpoint = state_.find(AgentId(move.to))->endpoint,
         .change = {.name = std::move(volume),
                    .action = action,
                    .move = move.number,
                    .other = from == nullptr ? "" : to_string(from->endpoint),
                    .wait = volume_answer_wait,
                    .other_agent = move.from}});
    return false;
  }
  return true;
}

void ServiceCore::on_volume_answer(Time now, const VolumeRequest& request,
                                   const Result<wire::VolumeProgress>& answer) {
  if (agent_of_evacuation(request.service)) return evacuator_.on_answer(now, request, answer);
  if (request.change.action == wire::VolumeAction::supersede) return;  // A report follows.
  const auto service = services_.find(request.service);
  if (service == services_.end()) return;
  const auto found = service->second.volume_moves.find(request.instance);
  if (found == service->second.volume_moves.end()) return;
  LiveMove& live = found->second;
  if (live.number != request.change.move || live.step != request.step) return;
  live.is_asking = false;
  wake(service->second, now);
  if (answer) {
    if (!answer->is_done) return;
    live.done.insert(request.change.name);
    live.trouble_since = time_never;
    return;
  }
  const Error& error = answer.error();
  live.trouble_since = std::min(live.trouble_since, now);
  live.ask_at = now + tuning_.refusal_interval;
  if (may_pass_in_move(error.code) && now < live.trouble_since + tuning_.copy_trouble_max) return;
  live.problem = "agent " + request.agent.value() + " could not get the volume " +
                 request.change.name + ": " + Error{error.code, error.context}.message();
}

// Returns the agent to which the instance can move: `move.to`, unless that is empty.
Result<AgentId> ServiceCore::find_target(const Round& round, const VolumeMove& move) const {
  const Instances* version = round.version_with_task(move.instance);
  if (version == nullptr) version = round.find(round.goals.front().version);
  if (version == nullptr) return Error{Errc::not_found, "the service has no version that can run"};
  HomeSearch search{.index = move.instance,
                    .from = AgentId(move.from),
                    .wanted = AgentId(move.to),
                    .avoided = round.live.failed_targets};
  if (round.news.features) search.features = round.news.features();
  for (const auto& [name, live] : services_) {
    if (live.volume_moves.empty() || !live.stored || live.stored->record.versions.empty()) continue;
    const JobRecord* job = state_.find(JobId(live.stored->record.versions.back().job));
    for (const VolumeMove& other : homes_.of(name).volumes.moves) {
      // If two moves need the same room, the later one gives way.
      const bool is_before =
          holds_back(other) || std::tie(other.number, name) < std::tie(move.number, round.name);
      if (job == nullptr || !is_under_way(other) || !is_before) continue;
      search.promised[AgentId(other.to)] += job->spec.stages.front().resources;
    }
  }
  // Instances that do not run at present will return to their volumes.
  for (const auto& [name, document] : state_.documents()) {
    const auto service = service_of_volumes(name);
    if (!service) continue;
    for (const jobs::VolumeReservation& one : jobs::reservations_of(state_, homes_, *service)) {
      Resources& promised = search.promised[one.agent];
      if (!one.is_move_target && promised.compatible(one.resources)) promised += one.resources;
    }
  }
  for (const auto& [source, record] : homes_.evacuations().all()) {
    for (const jobs::VolumeReservation& one : jobs::reservations_of_sets(homes_, source)) {
      Resources& promised = search.promised[one.agent];
      if (promised.compatible(one.resources)) promised += one.resources;
    }
  }
  for (const auto& [agent, features] : search.features) {
    std::string why = homes_.why_inaccessible(version->job->spec, move.instance, features.get());
    if (!why.empty() && agent != search.from) search.excluded.emplace(agent, std::move(why));
  }
  return find_new_home(state_, *version, bookings_, round.at.wall, search);
}

bool ServiceCore::set_step(Round& round, VolumeMove move, MoveStep step, std::string problem) {
  if (step == MoveStep::failed) {
    logger_.warning("volumes not moved", "service", round.name, "instance", move.instance, "why",
                    problem);
  }
  move.step = step;
  move.problem = std::move(problem);
  ServiceVolumes changed = homes_.of(round.name).volumes;
  set_move(changed, std::move(move));
  return save(round, changed);
}

}  // namespace cluster::services
