// The scheduled backups that this agent keeps of one volume. Each is a plain directory, named by
// its number. It gets that name when it is complete and durable, and loses it before any change.
//
// All methods block, and only one thread at a time may change a store. Others may list, verify and
// measure it meanwhile.
#pragma once

#include <cstdint>
#include <ctime>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agentlib/volumes/sync/tree_checksum.hpp"
#include "agentlib/volumes/sync/tree_mirror.hpp"
#include "api/model/volume_identity.hpp"

namespace cluster::agentlib {

class VolumeBackupStore {
 public:
  // `directory` has the agent's volumes. `volume` and `id` must be valid names.
  VolumeBackupStore(const std::string& directory, const std::string& volume, const std::string& id);

  std::string path_of(std::uint64_t number) const;
  std::string draft() const { return path_ + "/draft"; }

  // Makes the draft equal to the newest undamaged backup, so that only changes have to be fetched.
  // The fetch compares all blocks with its source, so it also repairs damage that is not known yet.
  Result<void> open_draft(const TreeMirror::Progress&) const;
  // Its files must be synced. It never replaces a backup.
  Result<void> commit_draft(const HeldBackups::One&, const VolumeIdentity&) const;
  // Missing ones are ignored. The draft goes with the last backup, or as number 0.
  Result<void> remove(const std::set<std::uint64_t>& removed) const;

  // Reads a backup, records whether it is damaged, and returns its checksum. It fails with the
  // reason `backup_damaged` if so. A backup without a checksum gets `known`, or else its present
  // one.
  Result<std::string> verify(std::uint64_t number, const OnTreeRead&,
                             const std::string& known = {}) const;
  std::time_t verified_at(std::uint64_t number) const;  // 0: never.
  // Records `HeldBackups::disk_bytes`. Call it after a change.
  void measure(const OnTreeRead&) const;

  // Takes what it can from an earlier result, which may be empty.
  Result<HeldBackups> list(const HeldBackups& before) const;

 private:
  std::set<std::uint64_t> numbers() const;
  std::string notes() const { return root_ + "/notes,"; }
  std::string note_name(std::uint64_t number) const;  // Number 0 has the result of `measure`.
  std::string note_path(std::uint64_t number) const { return notes() + "/" + note_name(number); }
  std::string damage_mark(std::uint64_t number) const { return note_path(number) + ".damaged"; }
  bool is_damaged(std::uint64_t number) const;
  void set_damaged(std::uint64_t number, bool has_damage) const;
  // A note lists exactly one backup.
  std::optional<HeldBackups> read_note(std::uint64_t number) const;
  Result<void> write_note(const HeldBackups&) const;
  void remove_notes(std::uint64_t number) const;

  const std::string volume_;
  const std::string id_;
  const std::string root_;
  const std::string of_name_;
  const std::string path_;
};

// Returns `VolumeReport::backups`. What cannot be read at present stays as it was `before`.
std::map<std::string, HeldBackups> list_held_backups(
    const std::string& directory, const std::map<std::string, HeldBackups>& before);

std::uint64_t size_of_files(const std::string& path);  // 0: the directory has none.
Error damaged_backup(const std::string& volume, std::string sentence);

// Fails if the backup or snapshot at this path is missing. A reader calls it again after reading,
// because a removal may have begun meanwhile.
Result<void> check_backup_exists(const std::string& path);

}  // namespace cluster::agentlib
