#include "master/state/backup_holders.hpp"

#include "master/state/document_index.hpp"

namespace cluster::registry {
namespace {

IndexTerms backup_holder_terms(const VolumeBackupHistory& history) {
  IndexTerms terms;
  for (const StoredVolumeBackup& backup : history.backups) terms.push_back(backup.holder);
  return terms;
}
constexpr DocumentIndex<documents::volume_backups, backup_holder_terms> backups_by_holder{
    "backups by holder"};

// The terms are the names of the volumes, and "/AGENT" for the target.
IndexTerms recovery_terms(const VolumeRecovery& recovery) {
  if (!recovery.is_active()) return {};
  IndexTerms terms{"/" + recovery.to};
  for (const RecoveredVolume& one : recovery.volumes) terms.push_back(one.volume);
  return terms;
}
constexpr DocumentIndex<documents::volume_recoveries, recovery_terms> active_recoveries{
    "active recoveries"};

}  // namespace

BackupHistories backup_histories_of(const ClusterState& state, const std::string& volume) {
  BackupHistories all = documents::volume_backups.all(state, key_of_backups(volume));
  std::erase_if(all, [&](const auto& one) { return one->volume != volume; });
  return all;
}

BackupHistories backup_histories_on(const ClusterState& state, const AgentId& holder) {
  return backups_by_holder.lookup(state, holder.value());
}

std::string needed_backup_on(const ClusterState& state, const AgentId& agent) {
  for (const auto& history : backup_histories_on(state, agent)) {
    if (history->backups.front().holder == agent.value()) return history->volume;
  }
  for (const auto& recovery : active_recoveries.lookup(state, "/" + agent.value())) {
    if (!recovery->volumes.empty()) return recovery->volumes.front().volume;
  }
  return {};
}

std::vector<TypedDocument<VolumeRecovery>> recoveries_of(const ClusterState& state,
                                                         const std::string& volume) {
  return active_recoveries.lookup(state, volume);
}

std::vector<std::string> readers_of_backup(const ClusterState& state, const std::string& key,
                                           const AgentId& source) {
  const auto history = documents::volume_backups.find(state, key);
  if (!history) return {};
  std::vector<std::string> readers;
  if (history->agent == source.value() && !history->holder.empty())
    readers.push_back(history->holder);
  for (const auto& recovery : recoveries_of(state, history->volume)) {
    for (const RecoveredVolume& one : recovery->volumes) {
      if (one.identity.id == history->identity.id && one.backup.holder == source.value())
        readers.push_back(recovery->to);
    }
  }
  return readers;
}

}  // namespace cluster::registry
