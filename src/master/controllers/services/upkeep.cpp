// The care of services beside deployments: instances leave draining agents and move to better
// places, and old versions and removed services are forgotten.
#include <algorithm>
#include <utility>

#include "api/model/evacuation.hpp"
#include "master/controllers/services/balance.hpp"
#include "master/controllers/services/departures.hpp"
#include "master/controllers/services/round.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::services {
namespace {

constexpr Duration kill_interval = std::chrono::seconds(10);

}  // namespace

// Keeps a timer for each draining agent. Returns true if the agent drains, or did until now.
bool ServiceCore::follow_drain(const AgentId& id, Time now) {
  const std::string key = std::string(drain_keys) + id.value();
  const AgentRecord* agent = state_.find(id);
  const bool is_draining = agent != nullptr && agent->service == AgentRecord::Service::draining;
  const bool was_draining = keys_.contains(key);
  if (is_draining != was_draining)
    keys_.reschedule(key, is_draining ? now + tuning_.drain_max : time_never);
  return is_draining || was_draining;
}

// Kills what still runs on an agent that drains for too long. The job scheduler starts it
// elsewhere.
void ServiceCore::end_drain(const std::string& key, Time now, ServiceEffects& effects) {
  keys_.wake(key, now + kill_interval);
  const AgentId agent(key.substr(drain_keys.size()));
  const TasksOfAgent* its = state_.tasks_of(agent);
  if (its == nullptr || is_evacuated(*state_.find(agent))) return;
  for (const TaskKey& one : its->keys) {
    const TaskRecord& task = *state_.find(one);
    if (is_terminal(task.status.state) || task.kill_requested || is_moving(task)) continue;
    if (registry::awaits_drain_deadline(state_.tables(), task)) continue;
    effects.proposals.push_back({.service = {}, .command = KillTask{one}});
  }
}

// A new machine may be a better place for any service. They take turns to find out.
void ServiceCore::begin_balancing(Time now) {
  Time turn = now;
  for (auto& [name, live] : services_) {
    live.balance_at = turn;
    live.unevenness.reset();
    wake(live, turn);
    turn += tuning_.balance_interval;
  }
}

void ServiceCore::mark_moves(Round& round, Instances& now) {
  std::map<std::uint32_t, AgentId>& moves = round.live.moves;
  if (moves.empty()) return;
  if (is_deploying(round.service) || round.at.now >= round.live.moves_end) {
    moves.clear();  // The new instances are then the ones that go.
    round.live.balance_at = time_never;
    return;
  }
  round.wake(round.live.moves_end);
  std::erase_if(moves, [&](const auto& move) {
    const auto one = std::ranges::lower_bound(now.all, move.first, {}, &Instance::index);
    const bool is_there = one != now.all.end() && one->index == move.first && one->is_wanted &&
                          one->agent == move.second;
    if (is_there) mark_leaving(now, move.first);
    return !is_there;
  });
}

// Moves instances to better places. Returns true if it has chosen some. Those with volumes of their
// own stay with them.
bool ServiceCore::plan_moves(Round& round) {
  if (round.is_ordered || round.is_alone || round.live.follows_agents) return false;
  Live& live = round.live;
  const Instances* now = round.find(round.service.current);
  if (now != nullptr && !now->job->spec.stages.front().settings.colocate.empty()) return false;
  // A move would run the command a second time.
  if (now != nullptr &&
      now->job->spec.stages.front().settings.restart_when == RestartCondition::never)
    return false;
  if (live.balance_at == time_never || now == nullptr || !round.is_even || now->stopping > 0 ||
      now->ready < now->wanted || now->completed > 0) {
    return false;
  }
  if (round.at.now < live.balance_at) {
    round.wake(live.balance_at);
    return false;
  }
  MovePlan plan = find_moves(state_, *now, bookings_, round.at.wall, round.settings().moves_max);
  if (plan.moves.empty()) {
    live.balance_at = time_never;
    live.balance_pause = {};
    return false;
  }
  // If the last moves did not help, the best agents took no tasks then. The pauses grow, because
  // instances must not move back and forth for ever.
  const bool has_helped = !live.unevenness || plan.unevenness < *live.unevenness;
  if (!has_helped) {
    live.balance_pause = std::max(live.balance_pause * 2, tuning_.balance_after * 10);
    live.balance_at = round.at.now + live.balance_pause;
    live.unevenness.reset();
    round.wake(live.balance_at);
    return false;
  }
  live.unevenness = plan.unevenness;
  live.moves = std::move(plan.moves);
  live.moves_end = round.at.now + tuning_.move_max;
  round.wake(round.at.now);
  return true;
}

// The first version of a service may become ready after its deployment has failed.
bool ServiceCore::adopt(Round& round) {
  const std::optional<ServiceDeployment>& deployment = round.service.deployment;
  if (round.service.current != 0 || !deployment || round.service.instances == 0) return false;
  const Instances* now = round.find(deployment->to);
  if (now == nullptr || now->ready < round.service.instances) return false;
  ServiceRecord next = round.service;
  next.current = deployment->to;
  std::ranges::find(next.versions, deployment->to, &ServiceVersion::number)->outcome =
      DeploymentState::succeeded;
  save(round, next);
  return true;
}

// Removes the service after its last instance has ended.
bool ServiceCore::remove(Round& round) {
  const auto has_instances = [](const auto& version) { return version.second.wanted > 0; };
  if (round.is_ordered && std::ranges::any_of(round.versions, has_instances)) {
    return adjust_in_order(round);
  }
  std::uint32_t running = 0;
  for (const auto& [version, now] : round.versions) {
    if (now.wanted > 0) {
      const Choice all{.count = now.wanted, .ready_max = now.wanted, .surplus = now.wanted};
      propose(round, stop(state_, now, all, round.at.wall));
      return true;
    }
    running += now.stopping;
  }
  if (running > 0) return false;
  if (!round.versions.empty()) {
    propose(round, StopJob{.job = round.versions.begin()->second.job->spec.id,
                           .reason = "service " + round.name + " was removed",
                           .at = round.at.wall});
    return true;
  }
  propose(round,
          RemoveDocument{.name = document_of_service(round.name), .replaces = round.live.revision});
  return true;
}

// Forgets the oldest version that is of no use, if there are too many.
bool ServiceCore::prune(Round& round) {
  const std::vector<ServiceVersion>& versions = round.service.versions;
  const std::optional<ServiceDeployment>& deployment = round.service.deployment;
  if (versions.size() <= tuning_.versions_kept && round.live.size <= tuning_.record_size_max) {
    return false;
  }
  const auto oldest = std::ranges::find_if(versions, [&](const ServiceVersion& version) {
    const Instances* now = round.find(version.number);
    const bool is_used =
        version.number == round.service.current ||
        (deployment && (version.number == deployment->to || version.number == deployment->from));
    return !is_used && (now == nullptr || now->all.empty());
  });
  if (oldest == versions.end()) return false;
  if (const Instances* now = round.find(oldest->number)) {
    propose(round, StopJob{.job = now->job->spec.id,
                           .reason = "there are newer versions of service " + round.name,
                           .at = round.at.wall});
    return true;
  }
  ServiceRecord next = round.service;
  next.versions.erase(next.versions.begin() + (oldest - versions.begin()));
  save(round, next);
  return true;
}

}  // namespace cluster::services
