#include "master/controllers/volume_backups/restore_targets.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"
#include "master/controllers/services/evacuation/targets.hpp"
#include "master/jobs/colocations.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::protection {
namespace {

std::uint64_t bytes_to_restore(const VolumeRecovery& recovery) {
  std::uint64_t bytes = 0;
  for (const RecoveredVolume& one : recovery.volumes) bytes += one.backup.bytes;
  return bytes;
}

// Returns the tasks that will run on the target, and adds their external volumes to `set`.
std::vector<services::SetMember> members_of_recovery(const ClusterState& state,
                                                     const VolumeRecovery& recovery,
                                                     VolumeSet& set) {
  std::map<JobId, const JobRecord*> users;
  for (const std::string& volume : set.volumes) {
    for (const VolumeUse& use : uses_of(state, volume, recovery.role))
      users[use.job->spec.id] = use.job;
  }
  for (const std::string& group : set.groups) {
    for (const JobRecord* job : jobs::jobs_in_group(state, std::string(project_of_name(group)),
                                                    std::string(unqualified_name(group))))
      users[job->spec.id] = job;
  }
  std::vector<services::SetMember> members;
  const auto add = [&](const JobSpec& job, std::uint32_t instance) {
    for (std::size_t stage = 0; stage < job.stages.size(); ++stage) {
      const jobs::TaskTies ties = jobs::ties_of(job, stage, instance);
      if (!ties.touches(set)) continue;
      members.push_back({&job, stage, instance});
      set.external.insert(set.external.end(), ties.external.begin(), ties.external.end());
    }
  };
  for (const auto& [id, job] : users) {
    if (!is_intended(state, *job)) continue;
    if (job->spec.service.empty() && !is_terminal(job->state)) add(job->spec, 0);
    for (const auto& [service, instance] : recovery.instances) {
      if (service == job->spec.service &&
          instance < registry::find_service_record(state, service).instances)
        add(job->spec, instance);
    }
  }
  return members;
}

// Groups the agents by their drawbacks, the smallest first.
auto ranked_targets(const BackupFacts& facts, const VolumeRecovery& recovery) {
  std::set<std::string> named;  // A volume on its policy's holder gets no more backups.
  for (const std::string& volume : set_of_recovery(recovery).volumes)
    named.insert(policy_of(facts.state, uses_of(facts.state, volume, recovery.role)).settings.to);
  named.erase("");
  const auto earlier =
      documents::volume_recoveries.find(facts.state, registry::key_of_recovery(recovery));
  std::map<std::tuple<bool, bool, bool>, std::set<AgentId>> ranks;
  for (const auto& [id, agent] : facts.state.agents()) {
    if (!facts.can_serve(id) || id.value() == recovery.from) continue;
    const bool has_failed = std::ranges::count(earlier.or_empty().failed_targets, id.value()) > 0;
    const bool is_named = named.contains(id.value()) || named.contains(agent.hostname);
    const bool has_files = !recovery.volumes.empty() && !recovery.volumes.front().is_snapshot &&
                           recovery.volumes.front().backup.holder == id.value();
    ranks[{has_failed, is_named, !has_files}].insert(id);
  }
  return ranks;
}

}  // namespace

Result<AgentId> choose_restore_target(const services::EvacuationFacts& cluster,
                                      const VolumeRecovery& recovery, const std::string& wanted) {
  const ClusterState& state = cluster.state;
  const BackupFacts facts{state, *cluster.news.volumes};
  const AgentId from(recovery.from);
  const AgentRecord* source = state.find(from);
  VolumeSet set = set_of_recovery(recovery);
  const auto members = members_of_recovery(state, recovery, set);
  set.demand =
      services::demand_of_members(members, source == nullptr ? Resources() : source->total, {});
  const services::VolumeUsers users(state);
  const auto moves = cluster.homes.evacuations().all();
  services::PlannedSets planned(moves.begin(), moves.end());
  planned.erase(from);
  std::string unfit;  // The first problem of an agent's disk or version.
  std::string unfit_agent;
  std::string unsuitable;
  for (const auto& [rank, agents] : ranked_targets(facts, recovery)) {
    std::set<AgentId> avoided;
    for (const auto& [id, agent] : state.agents()) avoided.insert(id);
    for (const AgentId& id : agents) {
      if (!wanted.empty() && id.value() != wanted) continue;
      if (std::ranges::count(recovery.failed_targets, id.value()) > 0) continue;
      std::string problem = problem_of_target(facts, recovery, id);
      if (problem.empty()) avoided.erase(id);
      if (problem.empty() || !unfit.empty()) continue;
      unfit = std::move(problem);
      unfit_agent = id.value();
    }
    if (avoided.size() == state.agents().size()) continue;
    const services::SetTarget found =
        services::find_set_target(cluster, users, planned, from, set, members, avoided);
    if (found.agent) return found.agent;
    unsuitable = found.occupied.empty()
                     ? found.problem
                     : "agent " + found.occupied.front() + " has another volume of the same name";
  }
  if (unfit.empty() && unsuitable.empty())
    unsuitable = wanted.empty()
                     ? "no other agent is in service"
                     : "agent " + wanted + " is not connected, or lacks cluster::node_volumes";
  return no_target_error(recovery,
                         unfit + (unfit.empty() || unsuitable.empty() ? "" : ", and ") + unsuitable,
                         unfit_agent);
}

std::string problem_of_target(const BackupFacts& facts, const VolumeRecovery& recovery,
                              const AgentId& agent) {
  constexpr std::uint64_t mebibyte = 1 << 20;
  const VolumeReport* report = facts.reports.of(agent);
  const bool renames = std::ranges::any_of(
      recovery.volumes, [](const RecoveredVolume& one) { return !one.origin.empty(); });
  if (report == nullptr || (renames && !report->stores_backups))
    return "agent " + agent.value() + " does not report that it can restore volumes";
  std::uint64_t needed = bytes_to_restore(recovery);
  if (!report->free_bytes || needed == 0) return {};
  for (const auto& other : registry::recoveries_on(facts.state, agent)) {
    if (other->step == RestoreStep::staging && other->to == agent.value() &&
        std::ranges::count(report->staged, other->number) == 0)
      needed += bytes_to_restore(*other);
  }
  if (needed <= *report->free_bytes) return {};
  return "the disk of agent " + agent.value() + " has room for " +
         std::to_string(*report->free_bytes / mebibyte) + " of " +
         std::to_string((needed + mebibyte - 1) / mebibyte) + " MiB";
}

Error no_target_error(const VolumeRecovery& recovery, const std::string& problem,
                      const std::string& unfit) {
  const std::vector<std::string> names = set_of_recovery(recovery).volumes;
  const std::string volume = names.empty() ? "" : names.front();
  return reasons::no_restore_target
      .of("no agent can take the volume " + volume + ": " + problem +
          "; add a machine or make room, and try again")
      .with("volume", volume)
      .with("agent", unfit)
      .as(Errc::insufficient);
}

VolumeSet set_of_recovery(const VolumeRecovery& recovery) {
  return {.volumes = registry::changed_volumes(recovery), .groups = recovery.groups};
}

}  // namespace cluster::protection
