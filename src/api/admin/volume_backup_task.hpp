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
  // For `stage` and `activate`: the files become this new volume, and `volume` and `identity.id`
  // only name the backup. Empty: they replace `volume`, which gets `identity`.
  std::string target{};
  VolumeIdentity target_identity{};
  // The files come from a new snapshot of `volume` on `holder`, and `target` may exist. All such
  // parts of a task have the same holder.
  bool is_snapshot = false;
};

struct VolumeBackupTask {
  // `stage`, `activate` and `discard` may be repeated.
  // `stage` brings and verifies the files, and changes no volume. `activate` takes the same parts,
  // stops their tasks, and switches all volumes together. `discard` needs no parts. `restore`
  // stages and activates at once, for stored restores that have no `step`.
  //
  // `list` returns the scheduled archives of a volume in the directory of the first part. Further
  // parts are its known archives, which are returned unchanged if they are there. If a restore
  // misses an archive, its error has the value `missing`.
  enum class Kind : std::uint8_t { back_up, restore, remove, stage, activate, discard, list };
  Kind kind = Kind::back_up;
  AgentTarget agent{};                    // It has the volumes, or gets them.
  std::vector<VolumeBackupPart> parts{};  // For `back_up`, all have the same destination.
  // Names the staged files. It is not 0, and never stands for other parts, even after a restore of
  // the masters.
  std::uint64_t restore = 0;
};

}  // namespace cluster::admin
