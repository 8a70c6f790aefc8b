// Keeps the engine from replacing instances that move with a volume set.
#include <algorithm>
#include <string>
#include <vector>

#include "master/controllers/services/round.hpp"

namespace cluster::services {
namespace {

constexpr const char* waits_for_volume_set = "waits until its volumes have left a drained agent";

}  // namespace

void ServiceCore::on_evacuation(Time now, const AgentId& agent) {
  for (const std::string& service : homes_.services_on(agent)) wake(service, now);
  for (const std::string& service : evacuation_watchers_) wake(service, now);
  const auto record = documents::evacuations.find(state_, agent.value());
  for (const VolumeSet& set : record.or_empty().sets) {
    for (const std::string& service : set.demand.services) wake(service, now);
  }
}

void ServiceCore::keep_set_members(Round& round) {
  round.live.moves_with_set = false;
  const jobs::Evacuations& evacuations = homes_.evacuations();
  bool has_ties = false;
  for (auto& [version, now] : round.versions) {
    if (!jobs::has_ties(now.job->spec.stages.front().settings)) continue;
    has_ties = true;
    for (Instance& one : now.all) {
      if (!one.is_wanted || !one.must_leave) continue;
      if (!evacuations.keeps(one.agent, jobs::ties_of(now.job->spec, 0, one.index))) continue;
      one.must_leave = false;
      now.leaving -= 1;
      now.leaving_ready -= one.health == Instance::Health::ready ? 1 : 0;
      round.live.moves_with_set = true;
    }
  }
  if (!has_ties) return;
  const std::vector<VolumeHome>& homes = homes_.of(round.name).volumes.homes;
  for (const auto& [agent, record] : evacuations.all()) {
    for (const VolumeSet& set : record.sets) {
      if (set.step == VolumeSetStep::retiring) continue;
      round.live.moves_with_set |= std::ranges::count(set.demand.services, round.name) > 0;
      if (!set.is_committed()) continue;
      for (const VolumeHome& home : homes)
        round.are_homes_changing |= home.agent == agent.value() && set.has(home.volume);
    }
  }
}

// The new version could not start before the move, so the old one runs on, and no deadline passes.
// A service with instances elsewhere does not wait, because the move may need these to be repaired.
bool ServiceCore::postpone_deployment(Round& round) {
  const ServiceDeployment& deployment = *round.service.deployment;
  bool waits = round.live.moves_with_set;
  for (const auto& [version, now] : round.versions) {
    for (const Instance& one : now.all) {
      if (!waits || !one.is_wanted) continue;
      const JobSpec& job = now.job->spec;
      const auto agent = one.agent.empty() ? homes_.recorded_home_of(job, one.index, 0) : one.agent;
      waits = agent && homes_.evacuations().keeps(*agent, jobs::ties_of(job, 0, one.index));
    }
  }
  if (waits) round.live.progress.reset();
  if (deployment.message != (waits ? "" : waits_for_volume_set)) return waits;
  ServiceRecord next = round.service;
  next.deployment->message = waits ? waits_for_volume_set : "";
  save(round, next);
  return true;
}

}  // namespace cluster::services
