// The scheduled backups that this agent keeps of one volume. Each is a plain directory, named by
// its number. It gets that name when it is complete and durable, and loses it before any change.
//
// All methods block, and only one thread at a time may change a store.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "agentlib/volumes/sync/tree_mirror.hpp"

namespace cluster::agentlib {

class VolumeBackupStore {
 public:
  // `directory` has the agent's volumes. `volume` and `id` must be valid names.
  VolumeBackupStore(const std::string& directory, const std::string& volume, const std::string& id);

  std::string path_of(std::uint64_t number) const;
  std::string draft() const { return path_ + "/draft"; }

  // Makes the draft equal to the newest backup, so that only changes have to be fetched.
  Result<void> open_draft(const TreeMirror::Progress&) const;
  Result<void> commit_draft(std::uint64_t number) const;  // Its files must be synced.
  // Removes the backups up to `last` that are not `kept`.
  Result<void> prune(std::uint64_t last, const std::vector<std::uint64_t>& kept) const;

 private:
  std::set<std::uint64_t> numbers() const;

  const std::string root_;
  const std::string of_name_;
  const std::string path_;
};

// Fails if the backup or snapshot at this path is missing. A reader calls it again after reading,
// because a removal may have begun meanwhile.
Result<void> check_backup_exists(const std::string& path);

}  // namespace cluster::agentlib
