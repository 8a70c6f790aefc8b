// Work on scheduled backups that a controller of the leader orders, and that its node carries out
// with agents and S3 (client/volumes/volume_backup_tasks.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/admin/agent_target.hpp"
#include "api/model/volume_backups.hpp"

namespace cluster::admin {

struct VolumeBackupPart {
  std::string volume{};
  VolumeIdentity identity{};
  StoredVolumeBackup backup{};  // For `back_up`, its `file` is the directory.
  AgentTarget holder{};
  std::map<std::string, std::string> s3_variables{};
  // For `prune`: the holder keeps these numbers, and those above that of `backup`.
  std::vector<std::uint64_t> kept{};
};

struct VolumeBackupTask {
  // `prune` replaces `remove` for holders without `VolumeReport::lists_backups`.
  enum class Kind : std::uint8_t { back_up, restore, remove, prune };
  Kind kind = Kind::back_up;
  AgentTarget agent{};                    // It has the volumes, or gets them.
  std::vector<VolumeBackupPart> parts{};  // For `back_up`, all have the same destination.
};

}  // namespace cluster::admin
