#include "master/controllers/services/evacuation/handover.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include "api/model/clocks.hpp"
#include "master/jobs/colocations.hpp"
#include "master/service_rules/rollout.hpp"

namespace cluster::services {
namespace {

// True if `healthy_min` holds without the instances on the agent, or all others are ready.
bool can_spare_agent(const EvacuationFacts& facts, const ServiceRecord& service,
                     const AgentId& agent, bool are_others_stopping) {
  std::uint32_t ready_here = 0;
  std::uint32_t elsewhere = 0;
  std::uint32_t ready_elsewhere = 0;
  std::uint32_t least = 0;
  for (const ServiceVersion& version : service.versions) {
    const JobRecord* job = facts.state.find(JobId(version.job));
    if (job == nullptr || job->state != JobState::active) continue;
    const TaskSettings& settings = job->spec.stages.front().settings;
    const Duration healthy_for = version.settings.deployment.healthy_for.value_or(
        settings.checks.empty() ? facts.tuning.healthy_for : Duration::zero());
    const auto judge = [&](const TaskRecord& task, Instance& one) {
      const std::optional<TaskStatus> status = facts.status_of(task);
      const bool is_proven =
          task.agent == agent || has_passed(task.launched_at, healthy_for, facts.at.wall);
      if (status && is_ready(*status, settings) && is_proven) one.health = Instance::Health::ready;
    };
    const Instances instances = instances_of(facts.state, *job, judge);
    for (const Instance& one : instances.all) {
      if (!one.is_wanted) continue;
      least = ready_min(version.settings.deployment, service.instances);
      const auto place =
          one.agent.empty() ? facts.homes.recorded_home_of(job->spec, one.index, 0) : one.agent;
      // An instance that finds no agent may need the very room that this set has reserved.
      if (!place &&
          has_passed(job->tasks.front()[one.index].ended_at, facts.tuning.move_max, facts.at.wall))
        continue;
      const bool is_here = place == agent;
      if (!is_here) ++elsewhere;
      if (one.health == Instance::Health::ready) ++(is_here ? ready_here : ready_elsewhere);
    }
  }
  return ready_here == 0 || (!are_others_stopping && ready_elsewhere >= std::min(least, elsewhere));
}

void relocate_home(VolumeHome& home, const VolumeSet& set) {
  home.agent = set.to;
  home.csi.node.clear();
  home.note.clear();
  const auto found = set.identities.find(home.volume);
  if (found == set.identities.end() || found->second.id.empty()) return;
  const VolumeIdentity& identity = found->second;
  // An operator's wish for an empty volume needs a generation that the copy has not reached.
  const bool is_emptied = home.origin == VolumeOrigin::empty;
  home.generation = std::max(home.generation, identity.generation + (is_emptied ? 1 : 0));
  home.newest = 0;
  home.problem.clear();
  if (is_emptied) return;
  home.id = identity.id;
  home.origin = VolumeOrigin::chosen;
}

}  // namespace

bool can_spare_set(const EvacuationFacts& facts, const VolumeUsers& users,
                   const PlannedSets& planned, const AgentId& from, const VolumeSet& set) {
  for (const std::string& name : set.demand.services) {
    bool are_others_stopping = std::ranges::any_of(facts.homes.of(name).volumes.moves, holds_back);
    for (const auto& [agent, record] : planned) {
      for (const VolumeSet& other : record.sets) {
        are_others_stopping |=
            other.holds_tasks() && std::ranges::count(other.demand.services, name) > 0;
      }
    }
    if (!can_spare_agent(facts, users.services.at(name), from, are_others_stopping)) return false;
  }
  return true;
}

std::vector<TaskKey> next_to_stop(const ClusterState& state, const VolumeUsers& users,
                                  const std::vector<const TaskRecord*>& tasks) {
  std::set<std::string> needed;
  for (const TaskRecord* task : tasks) {
    const JobSpec& job = state.find(task->job->job)->spec;
    const auto service = users.services.find(job.service);
    if (service == users.services.end()) continue;
    if (const ServiceVersion* version = find_version(service->second, job.version))
      needed.insert(version->settings.depends_on.begin(), version->settings.depends_on.end());
  }
  const auto is_needed = [&](const TaskRecord* task) {
    return needed.contains(state.find(task->job->job)->spec.service);
  };
  const bool is_cycle = std::ranges::all_of(tasks, is_needed);
  std::vector<TaskKey> keys;
  for (const TaskRecord* task : tasks) {
    if (!task->kill_requested && (is_cycle || !is_needed(task))) keys.push_back(task->key);
  }
  return keys;
}

std::map<std::string, VolumeIdentity> next_identities(const EvacuationFacts& facts,
                                                      const VolumeUsers& users, const AgentId& from,
                                                      const VolumeSet& set) {
  std::map<std::string, VolumeIdentity> identities;
  for (const std::string& volume : set.volumes) {
    VolumeIdentity& next = identities[volume];
    if (const VolumeCopy* source = facts.copy_on(from, volume)) next = source->identity;
    // A copy without a generation counts as the first one.
    next.generation = std::max<std::uint64_t>(next.generation, 1) + 1;
    if (const VolumeCopy* stale = facts.copy_on(AgentId(set.to), volume))
      next.generation = std::max(next.generation, stale->identity.superseded_by + 1);
  }
  for (const std::string& service : users.with_homes) {
    for (const VolumeHome& home : facts.homes.of(service).volumes.homes) {
      const auto next = identities.find(home.volume);
      if (next == identities.end() || home.agent != from.value()) continue;
      VolumeIdentity& identity = next->second;
      identity.generation = std::max(identity.generation, home.generation + 1);
      // A copy that the instance's own move has brought gets these only when a task starts on it.
      if (home.origin != VolumeOrigin::chosen || home.id.empty() || identity.id.empty()) continue;
      identity.id = home.id;
      if (identity.role.empty()) identity.role = home.role;
    }
  }
  return identities;
}

Result<std::optional<VolumeSet>> find_forgotten_move(const EvacuationFacts& facts,
                                                     const AgentId& from, VolumeSet set) {
  std::set<AgentId> holders;
  for (const std::string& volume : set.volumes) {
    const VolumeCopy* own = facts.copy_on(from, volume);
    if (own == nullptr || own->identity.id.empty()) continue;
    AgentId holder = from;
    VolumeIdentity& newest = set.identities[volume] = own->identity;
    for (const auto& [agent, copy] : facts.live_copies(volume)) {
      if (copy->identity.id != newest.id || copy->identity.generation <= newest.generation)
        continue;
      newest = copy->identity;
      holder = agent;
      set.to = agent.value();
    }
    holders.insert(holder);
  }
  if (holders.size() > 1) {
    return Error{Errc::failed, "agent " + set.to +
                                   " has newer copies of only some of these volumes; remove the "
                                   "unwanted ones with `cluster volumes remove`"};
  }
  if (holders.empty() || holders.contains(from)) return std::optional<VolumeSet>();
  set.step = VolumeSetStep::switching;
  set.number = facts.state.applied().value();
  set.problem.clear();
  return std::optional(std::move(set));
}

std::optional<SetDocument> next_relocation(const EvacuationFacts& facts, const VolumeUsers& users,
                                           const AgentId& from, const VolumeSet& set) {
  for (const std::string& service : users.with_homes) {
    const std::vector<VolumeHome>& homes = facts.homes.of(service).volumes.homes;
    std::set<std::uint32_t> instances;
    for (const VolumeHome& home : homes) {
      if (home.agent == from.value() && set.has(home.volume)) instances.insert(home.instance);
    }
    std::vector<VolumeHome> moved;
    for (const VolumeHome& home : homes) {
      if (home.agent == from.value() && instances.contains(home.instance))
        relocate_home(moved.emplace_back(home), set);
    }
    if (!moved.empty()) return facts.homes.add(service, std::move(moved));
  }
  return jobs::relocate_groups(facts.state, from, set);
}

}  // namespace cluster::services
