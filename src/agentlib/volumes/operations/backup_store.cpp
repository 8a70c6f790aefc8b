#include "agentlib/volumes/operations/backup_store.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/storage/staging.hpp"
#include "api/model/volume_backups.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

Result<void> remove_backup_draft(const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0 || remove_tree(path)) return {};
  return Error{Errc::storage, "some files are left in " + path};
}

// No volume can have a comma in its name.
std::string root_of_backups(const std::string& directory) { return directory + "/backups,"; }

// A missing directory has none.
Result<std::vector<std::string>> names_in_backups(const std::string& path) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), last; !error && at != last;
       at.increment(error))
    names.push_back(at->path().filename().string());
  if (error && error.value() != ENOENT) return system_error("read " + path, error.value());
  return names;
}

std::set<std::uint64_t> backup_numbers_among(const std::vector<std::string>& names) {
  std::set<std::uint64_t> found;
  for (const std::string& name : names) {
    std::uint64_t number = 0;
    if (parse_number(name, number) && number != 0 && name == std::to_string(number))
      found.insert(number);
  }
  return found;
}

}  // namespace

VolumeBackupStore::VolumeBackupStore(const std::string& directory, const std::string& volume,
                                     const std::string& id)
    : volume_(volume),
      id_(id),
      root_(root_of_backups(directory)),
      of_name_(root_ + "/" + volume),
      path_(of_name_ + "/" + id) {}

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

Result<void> VolumeBackupStore::commit_draft(const HeldBackups::One& backup,
                                             const VolumeIdentity& identity) const {
  const std::string path = path_of(backup.number);
  // A rename would replace a backup without files.
  if (::access(path.c_str(), F_OK) == 0)
    return Error{Errc::already_exists, "there is a backup " + path + " already"};
  ::mkdir(notes().c_str(), 0700);
  const std::string note = std::to_string(backup.bytes) + "\n" + to_json(identity);
  if (const int code = write_file(notes(), note_name(backup.number), note, {.durable = true}))
    return system_error("write to " + notes(), code);
  if (std::rename(draft().c_str(), path.c_str()) != 0) return system_error("create " + path, errno);
  return sync_entries(path_);
}

// The newest removed backup becomes the draft, which saves most writes of the next backup.
Result<void> VolumeBackupStore::remove(const std::set<std::uint64_t>& removed) const {
  for (const std::uint64_t number : numbers()) {
    if (!removed.contains(number)) continue;
    if (auto cleared = remove_backup_draft(draft()); !cleared) return cleared;
    if (std::rename(path_of(number).c_str(), draft().c_str()) != 0)
      return system_error("remove " + path_of(number), errno);
    if (auto synced = sync_entries(path_); !synced) return synced;
  }
  for (const std::uint64_t number : removed) ::unlink((notes() + "/" + note_name(number)).c_str());
  if (!numbers().empty()) return {};
  Result<void> cleared = remove_backup_draft(draft());
  for (const std::string& path : {path_, of_name_}) ::rmdir(path.c_str());
  return cleared;
}

Result<void> VolumeBackupStore::prune(std::uint64_t last,
                                      const std::vector<std::uint64_t>& kept) const {
  std::set<std::uint64_t> removed = numbers();
  std::erase_if(removed, [&](std::uint64_t number) {
    return number > last || std::ranges::count(kept, number) > 0;
  });
  for (std::size_t spared = 0; spared < kept.size() && !removed.empty(); ++spared) {
    if (*removed.rbegin() > std::ranges::min(kept)) removed.erase(*removed.rbegin());
  }
  return remove(removed);
}

Result<HeldBackups> VolumeBackupStore::list(const HeldBackups& before) const {
  const auto names = names_in_backups(path_);
  if (!names) return names.error();
  HeldBackups held{
      .volume = volume_, .identity = before.identity, .has_only_id = before.has_only_id};
  held.identity.id = id_;
  for (const std::uint64_t number : backup_numbers_among(*names)) {
    const auto known = std::ranges::find(before.backups, number, &HeldBackups::One::number);
    if (known != before.backups.end()) {
      held.backups.push_back(*known);
      continue;
    }
    HeldBackups::One& one = held.backups.emplace_back(HeldBackups::One{.number = number});
    const std::string note = read_file(notes() + "/" + note_name(number)).value_or("");
    const std::size_t end = note.find('\n');
    const auto identity = parse_volume_identity(note.substr(end + 1));
    if (identity && identity->id == id_ && parse_number(note.substr(0, end), one.bytes)) {
      held.identity = *identity;
      held.has_only_id = false;
    } else {  // Measuring it would take too long.
      std::error_code ignored;
      one.bytes = std::filesystem::is_empty(path_of(number), ignored) ? 0 : 1;
    }
  }
  return held;
}

std::set<std::uint64_t> VolumeBackupStore::numbers() const {
  const auto names = names_in_backups(path_);
  return names ? backup_numbers_among(*names) : std::set<std::uint64_t>();
}

std::string VolumeBackupStore::note_name(std::uint64_t number) const {
  return sha256_hex(volume_ + "/" + id_) + "." + std::to_string(number);
}

std::map<std::string, HeldBackups> list_held_backups(
    const std::string& directory, const std::map<std::string, HeldBackups>& before) {
  const std::string root = root_of_backups(directory);
  const auto volumes = names_in_backups(root);
  if (!volumes) return before;
  std::map<std::string, HeldBackups> all;
  for (const std::string& volume : *volumes) {
    if (!rules::is_scoped_id(volume)) continue;
    const auto ids = names_in_backups(root + "/" + volume);
    if (!ids) {
      std::ranges::copy_if(before, std::inserter(all, all.end()),
                           [&](const auto& one) { return one.second.volume == volume; });
      continue;
    }
    for (const std::string& id : *ids) {
      if (!rules::is_scoped_id(id)) continue;
      const std::string key = key_of_backups(volume, id);
      HeldBackups held = before.contains(key) ? before.at(key) : HeldBackups();
      if (auto found = VolumeBackupStore(directory, volume, id).list(held))
        held = *std::move(found);
      if (!held.backups.empty()) all[key] = std::move(held);
    }
  }
  return all;
}

Result<void> check_backup_exists(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0) return {};
  return Error{Errc::not_found, "the backup " + path + " is missing"};
}

}  // namespace cluster::agentlib
