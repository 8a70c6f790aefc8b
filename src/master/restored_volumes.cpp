#include "master/restored_volumes.hpp"

#include <algorithm>

#include "api/model/service_volumes.hpp"
#include "master/state/resumption.hpp"
#include "master/volume_generations.hpp"

namespace cluster::master {
namespace {

bool outdates_record(const ClusterState& state, const JobSpec& job, const VolumeHome& home,
                     const AgentId& holder, const VolumeCopy& copy) {
  const StageSpec& stage = job.stages.front();
  const VolumeIdentity& found = copy.identity;
  if (holder.value() == home.agent || !may_use_volume(role_of(stage), found.role)) return false;
  if (!may_continue_volume(state, job, home, holder, found)) return false;
  if (found.superseded_by != 0)
    return found.superseded_by > home.generation && (home.id.empty() || found.id == home.id);
  return copy.exists && copy.problem.empty() && found.generation > home.generation;
}

// Once the record has the dispute, that explains the wait.
bool has_unrecorded_backups(const ClusterState& state, const VolumeReports& reports,
                            const JobSpec& job, std::uint32_t instance) {
  if (job.service.empty() || registry::restored_at(state) == 0) return false;
  const auto recorded = documents::volumes.find(state, job.service);
  for (const std::string& volume : local_volumes_of(job, instance)) {
    const VolumeHome* home = find_home(recorded.or_empty(), instance, volume);
    if (home != nullptr && !is_disputed(*home) &&
        saved_generation(state, reports, *home) > home->generation)
      return true;
  }
  return false;
}

bool has_unconfirmed_home(const ClusterState& state, const JobSpec& job, std::uint32_t instance) {
  const auto recorded = documents::volumes.find(state, job.service);
  return std::ranges::any_of(local_volumes_of(job, instance), [&](const std::string& volume) {
    const VolumeHome* home = find_home(recorded.or_empty(), instance, volume);
    return home != nullptr && is_unconfirmed(*home);
  });
}

}  // namespace

bool may_continue_volume(const ClusterState& state, const JobSpec& job, const VolumeHome& home,
                         const AgentId& holder, const VolumeIdentity& found) {
  if (job.stages.front().settings.ordered || (!home.id.empty() && found.id == home.id)) return true;
  // The instance may have begun anew after the masters' backup.
  if (registry::restored_at(state) == 0 || found.creator != job.service ||
      found.generation <= std::max<std::uint64_t>(home.generation, 1))
    return false;
  const auto recorded = documents::volumes.find(state, job.service);
  return !home.volume.empty() &&
         std::ranges::none_of(recorded.or_empty().homes, [&](const VolumeHome& other) {
           return other.instance != home.instance && other.volume == home.volume &&
                  (other.agent == holder.value() || other.id == found.id);
         });
}

AgentId find_newer_generation(const ClusterState& state, const VolumeReports& reports,
                              const JobSpec& job, std::uint32_t instance) {
  if (job.service.empty() || registry::restored_at(state) == 0) return {};
  const auto recorded = documents::volumes.find(state, job.service);
  const VolumeHome unknown;
  for (const std::string& volume : local_volumes_of(job, instance)) {
    const VolumeHome* home = find_home(recorded.or_empty(), instance, volume);
    for (const auto& [id, copy] : reports.known_copies_of(volume)) {
      const AgentRecord* agent = state.find(id);
      if (agent == nullptr || agent->state == AgentRecord::State::gone) continue;
      if (outdates_record(state, job, home == nullptr ? unknown : *home, id, *copy)) return id;
    }
  }
  return {};
}

std::string why_volumes_are_unconfirmed(const ClusterState& state, const VolumeReports& reports,
                                        const JobSpec& job, std::uint32_t instance) {
  if (local_volumes_of(job, instance).empty()) return {};
  if (reports.are_awaited() || has_unconfirmed_home(state, job, instance))
    return "waits until the agents have reported their volumes to the restored masters; `cluster "
           "doctor` says how to go on without them";
  if (has_unrecorded_backups(state, reports, job, instance))
    return "waits, because its volume has backups of a newer generation";
  const AgentId agent = find_newer_generation(state, reports, job, instance);
  if (agent.empty()) return {};
  return "waits, because agent " + agent.value() + " knows a newer generation of its volume";
}

}  // namespace cluster::master
