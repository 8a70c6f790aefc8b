#include "agentlib/volumes/operations/backup_store.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/volumes/operations/staging.hpp"
#include "base/files/record_fields.hpp"

namespace cluster::agentlib {
namespace {

Result<void> remove_backup_draft(const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0 || remove_tree(path)) return {};
  return Error{Errc::storage, "some files are left in " + path};
}

}  // namespace

// No volume can have a comma in its name.
VolumeBackupStore::VolumeBackupStore(const std::string& directory, const std::string& volume,
                                     const std::string& id)
    : root_(directory + "/backups,"), of_name_(root_ + "/" + volume), path_(of_name_ + "/" + id) {}

std::string VolumeBackupStore::path_of(std::uint64_t number) const {
  return path_ + "/" + std::to_string(number);
}

Result<void> VolumeBackupStore::open_draft(const TreeMirror::Progress& progress) const {
  for (const std::string& path : {root_, of_name_, path_}) {
    if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST)
      return system_error("create " + path, errno);
  }
  const std::set<std::uint64_t> stored = numbers();
  if (stored.empty()) return {};
  return TreeMirror(path_of(*stored.rbegin()), draft()).finish(progress);
}

Result<void> VolumeBackupStore::commit_draft(std::uint64_t number) const {
  if (std::rename(draft().c_str(), path_of(number).c_str()) != 0)
    return system_error("create " + path_of(number), errno);
  return sync_entries(path_);
}

// The newest removed backup becomes the draft, which saves most writes of the next backup.
Result<void> VolumeBackupStore::prune(std::uint64_t last,
                                      const std::vector<std::uint64_t>& kept) const {
  for (const std::uint64_t number : numbers()) {
    if (number > last || std::ranges::count(kept, number) > 0) continue;
    if (auto removed = remove_backup_draft(draft()); !removed) return removed;
    if (std::rename(path_of(number).c_str(), draft().c_str()) != 0)
      return system_error("remove " + path_of(number), errno);
    if (auto synced = sync_entries(path_); !synced) return synced;
  }
  if (!numbers().empty()) return {};
  Result<void> removed = remove_backup_draft(draft());
  for (const std::string& path : {path_, of_name_}) ::rmdir(path.c_str());
  return removed;
}

std::set<std::uint64_t> VolumeBackupStore::numbers() const {
  std::set<std::uint64_t> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path_, error), last; !error && at != last;
       at.increment(error)) {
    if (std::uint64_t number = 0; parse_number(at->path().filename().string(), number))
      found.insert(number);
  }
  return found;
}

Result<void> check_backup_exists(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0) return {};
  return Error{Errc::not_found, "the backup " + path + " is missing"};
}

}  // namespace cluster::agentlib
