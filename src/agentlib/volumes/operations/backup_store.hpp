// The scheduled backups that this agent keeps of one volume. Each is a plain directory, named by
// its number. It gets that name when it is complete and durable, and loses it before any change.
//
// All methods block, and only one thread at a time may change a store.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agentlib/volumes/sync/tree_mirror.hpp"
#include "api/model/volume_identity.hpp"

namespace cluster::agentlib {

class VolumeBackupStore {
 public:
  // `directory` has the agent's volumes. `volume` and `id` must be valid names.
  VolumeBackupStore(const std::string& directory, const std::string& volume, const std::string& id);

  std::string path_of(std::uint64_t number) const;
  std::string draft() const { return path_ + "/draft"; }

  // Makes the draft equal to the newest backup, so that only changes have to be fetched.
  Result<void> open_draft(const TreeMirror::Progress&) const;
  // Its files must be synced. It never replaces a backup.
  Result<void> commit_draft(const HeldBackups::One&, const VolumeIdentity&) const;
  // Missing ones are ignored. The draft goes with the last backup.
  Result<void> remove(const std::set<std::uint64_t>& removed) const;
  // Removes the backups up to `last` that are not `kept`, for a leader that cannot name them. It
  // may not know those that are newer than a kept one, so as many of them stay as it keeps.
  Result<void> prune(std::uint64_t last, const std::vector<std::uint64_t>& kept) const;

  // Takes what it can from an earlier result, which may be empty.
  Result<HeldBackups> list(const HeldBackups& before) const;

 private:
  std::set<std::uint64_t> numbers() const;
  std::string notes() const { return root_ + "/notes,"; }
  std::string note_name(std::uint64_t number) const;

  const std::string volume_;
  const std::string id_;
  const std::string root_;
  const std::string of_name_;
  const std::string path_;
};

// Returns `VolumeReport::backups`. What cannot be read at present stays as it was `before`.
std::map<std::string, HeldBackups> list_held_backups(
    const std::string& directory, const std::map<std::string, HeldBackups>& before);

// Fails if the backup or snapshot at this path is missing. A reader calls it again after reading,
// because a removal may have begun meanwhile.
Result<void> check_backup_exists(const std::string& path);

}  // namespace cluster::agentlib
