// Finds the scheduled backups and recoveries (api/model/volume_backups.hpp) that concern an agent
// or a volume.
#pragma once

#include <string>
#include <vector>

#include "api/model/volume_backups.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

using BackupHistories = std::vector<TypedDocument<VolumeBackupHistory>>;

BackupHistories backup_histories_of(const ClusterState&, const std::string& volume);
BackupHistories backup_histories_on(const ClusterState&, const AgentId& holder);
// Returns a volume whose newest backup the agent has, or which it is restoring; or an empty text.
std::string needed_backup_on(const ClusterState&, const AgentId&);
// Returns the active recoveries that include a volume of this name.
std::vector<TypedDocument<VolumeRecovery>> recoveries_of(const ClusterState&,
                                                         const std::string& volume);
// Returns the agents that may read the snapshots or backups with this key from `source`.
std::vector<std::string> readers_of_backup(const ClusterState&, const std::string& key,
                                           const AgentId& source);

}  // namespace cluster::registry
