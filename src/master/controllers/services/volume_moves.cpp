// Begins the moves of ordered instances for drains, and finds their targets. instance_move.cpp
// carries them out.
#include <algorithm>
#include <tuple>
#include <utility>

#include "api/model/evacuation.hpp"
#include "api/model/volume_copy_support.hpp"
#include "master/controllers/services/evacuation/survey.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/controllers/services/round.hpp"
#include "master/jobs/held/volume_reservations.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::services {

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

void ServiceCore::on_volume_answer(Time now, const VolumeRequest& request,
                                   const Result<wire::VolumeProgress>& answer) {
  if (agent_of_evacuation(request.service)) return evacuator_.on_answer(now, request, answer);
  if (request.change.action == wire::VolumeAction::supersede) return;  // A report follows.
  const auto service = services_.find(request.service);
  if (service == services_.end()) return;
  const auto found = service->second.volume_moves.find(request.instance);
  if (found == service->second.volume_moves.end()) return;
  if (found->second.machine.on_response(now, {request.agent, request.change}, answer))
    wake(service->second, now);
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
    if (live.volume_moves.empty() || !live.stored || live.stored->versions.empty()) continue;
    const JobRecord* job = state_.find(JobId(live.stored->versions.back().job));
    for (const VolumeMove& other : homes_.of(name).volumes.moves) {
      // If two moves need the same room, the later one gives way.
      const bool is_before =
          holds_back(other) || std::tie(other.number, name) < std::tie(move.number, round.name);
      if (job == nullptr || !is_under_way(other) || !is_before) continue;
      search.promised[AgentId(other.to)] += job->spec.stages.front().resources;
    }
  }
  // Instances that do not run at present will return to their volumes.
  for (const auto& stored : documents::volumes.all(state_)) {
    for (const jobs::VolumeReservation& one : jobs::reservations_of(state_, homes_, stored.key())) {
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
    std::string why = why_no_volume_copies(features.get());
    if (!why.empty() && agent == search.from)
      return Error{Errc::unsupported, "agent " + move.from + " cannot send volumes: " + why};
    if (why.empty())
      why = homes_.why_inaccessible(version->job->spec, move.instance, features.get());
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
