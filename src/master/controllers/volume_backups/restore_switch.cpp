#include "master/controllers/volume_backups/restore_switch.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "master/controllers/services/evacuation/survey.hpp"
#include "master/controllers/volume_backups/restore_targets.hpp"
#include "master/jobs/colocations.hpp"
#include "master/state/backup_holders.hpp"

namespace cluster::protection {
namespace {

void switch_home(VolumeHome& home, const VolumeRecovery& recovery) {
  const bool was_elsewhere = std::exchange(home.agent, recovery.to) != recovery.to;
  home.must_stop |= was_elsewhere;
  const auto restored = std::ranges::find(recovery.volumes, home.volume, &RecoveredVolume::volume);
  if (restored == recovery.volumes.end()) {
    // An earlier leader holds no task back, so the empty volume may be in use by now.
    const bool is_due = recovery.step == RestoreStep::switching &&
                        std::ranges::count(recovery.emptied, home.volume) > 0 &&
                        (home.origin != VolumeOrigin::empty || !home.id.empty());
    if ((!was_elsewhere && !is_due) || !home.csi.driver.empty()) return;
    begin_generation(home, VolumeOrigin::empty);
    home.must_stop = true;
    home.id.clear();
    home.note.clear();
    if (std::ranges::count(recovery.expendable, home.volume) == 0)
      home.note = "it was replaced by an empty volume, because it had no backup";
    return;
  }
  home.note.clear();
  const VolumeIdentity& identity = restored->identity;
  // The service may have followed the target's report already.
  if (!was_elsewhere && is_recovered({.id = home.id, .generation = home.generation}, identity))
    return;
  home.newest = std::max(home.newest, identity.generation - 1);
  begin_generation(home, VolumeOrigin::chosen);
  home.id = identity.id;
}

// Moves the groups, and ends the tasks that use other copies.
std::optional<ClusterCommand> next_departure(const ClusterState& state,
                                             const VolumeRecovery& recovery) {
  if (recovery.from == recovery.to) return std::nullopt;
  VolumeSet set = set_of_recovery(recovery);
  set.to = recovery.to;
  std::set<AgentId> sources{AgentId(recovery.from)};
  std::map<std::string, FollowedVolume> followed;
  for (const RecoveredVolume& one : recovery.volumes) {
    sources.insert(jobs::find_volume_agent(state, one.volume));  // A group may have begun anew.
    if (!owner_of_volume(one.volume)) followed[one.volume] = {recovery.to, one.identity.role};
    // A volume of this name may have been removed there.
    if (const auto place = jobs::find_followed(state, one.volume); place && recovery.has_new_name)
      sources.emplace(place->agent);
  }
  for (const AgentId& source : sources) {
    if (source.empty() || source.value() == recovery.to) continue;
    if (auto stop = next_stop(state, recovery, source); stop && !recovery.has_new_name) return stop;
    if (auto change = jobs::relocate_groups(state, source, set)) return *std::move(change);
  }
  if (auto change = jobs::follow_volumes(state, followed)) return *std::move(change);
  return std::nullopt;
}

std::optional<SetDocument> next_history_change(const ClusterState& state,
                                               const VolumeRecovery& recovery) {
  if (recovery.has_new_name) return std::nullopt;
  for (const RecoveredVolume& one : recovery.volumes) {
    auto change = documents::volume_backups.update(
        state, key_of_backups(one.volume, one.identity.id),
        [&](VolumeBackupHistory& history) { note_restore(history, one, recovery.to); });
    if (change) return change;
  }
  // The backups of a replaced volume stay, but nobody should take it for lost any more.
  for (const std::string& volume : recovery.emptied) {
    for (const auto& known : registry::backup_histories_of(state, volume)) {
      if (known->agent != recovery.from) continue;
      auto change = documents::volume_backups.update(
          state, known.key(), [](VolumeBackupHistory& history) { history.agent.clear(); });
      if (change) return change;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<ClusterCommand> next_stop(const ClusterState& state, const VolumeRecovery& recovery,
                                        const AgentId& agent) {
  for (const TaskRecord* task : services::tasks_of_set(state, agent, set_of_recovery(recovery))) {
    if (!task->kill_requested)
      return StopTask{task->key,
                      {.reason = "volume_restored",
                       .message = "its volume is being restored",
                       .is_event = true}};
  }
  return std::nullopt;
}

std::optional<ClusterCommand> next_switch(const ClusterState& state,
                                          const VolumeRecovery& recovery) {
  if (auto change = next_history_change(state, recovery)) return *std::move(change);
  // The service gives the volumes of such a target up, which must not be undone.
  const AgentRecord* target = state.find(AgentId(recovery.to));
  const bool is_target_gone = target == nullptr || target->state == AgentRecord::State::gone;
  for (const RecoveredInstance& one : recovery.instances) {
    auto change = documents::volumes.update(state, one.service, [&](ServiceVolumes& volumes) {
      for (VolumeHome& home : volumes.homes) {
        if (home.instance == one.instance && !(is_target_gone && home.agent.empty()))
          switch_home(home, recovery);
      }
    });
    if (change) return *std::move(change);
  }
  return next_departure(state, recovery);
}

}  // namespace cluster::protection
