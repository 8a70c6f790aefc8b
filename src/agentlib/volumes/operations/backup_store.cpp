#include "agentlib/volumes/operations/backup_store.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/storage/staging.hpp"
#include "api/model/volume_backups.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"
#include "base/reasons/reasons.hpp"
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
  std::set<std::uint64_t> stored = numbers();
  std::erase_if(stored, [this](std::uint64_t number) { return is_damaged(number); });
  if (stored.empty()) return {};
  Result<void> done = TreeMirror(path_of(*stored.rbegin()), draft()).finish(progress);
  if (done || done.error().code == Errc::cancelled) return done;
  // The backup may be unreadable, or larger than the volume is now. A full copy does not need it.
  return remove_backup_draft(draft());
}

Result<void> VolumeBackupStore::commit_draft(const HeldBackups::One& backup,
                                             const VolumeIdentity& identity) const {
  const std::string path = path_of(backup.number);
  // A rename would replace a backup without files.
  if (::access(path.c_str(), F_OK) == 0)
    return Error{Errc::already_exists, "there is a backup " + path + " already"};
  remove_notes(backup.number);
  if (auto noted = write_note({.identity = identity, .has_only_id = false, .backups = {backup}});
      !noted)
    return noted;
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
    Result<void> done = sync_entries(path_);
    if (done && is_damaged(number)) done = remove_backup_draft(draft());  // Its blocks may be bad.
    if (!done) return done;
  }
  for (const std::uint64_t number : removed) {
    if (number != 0) remove_notes(number);
  }
  if (!numbers().empty())
    return removed.contains(0) ? remove_backup_draft(draft()) : Result<void>();
  remove_notes(0);
  Result<void> cleared = remove_backup_draft(draft());
  for (const std::string& path : {path_, of_name_}) ::rmdir(path.c_str());
  return cleared;
}

Result<std::string> VolumeBackupStore::verify(std::uint64_t number, const OnTreeRead& on_read,
                                              const std::string& known) const {
  const std::string path = path_of(number);
  const std::optional<HeldBackups> note = read_note(number);
  Result<std::string> found = tree_checksum(path, on_read);
  if (!found && found.error().code != Errc::corrupt) return found;
  std::string wanted = note ? note->backups.front().checksum : known;
  if (wanted.empty() && found) wanted = *found;
  if (!note && !wanted.empty()) {
    // If this fails, the next verification tries again.
    static_cast<void>(write_note(
        {.identity = {.id = id_},
         .backups = {{.number = number, .bytes = size_of_files(path), .checksum = wanted}}}));
  }
  const bool is_intact = found && *found == wanted;
  set_damaged(number, !is_intact);
  ::utimensat(AT_FDCWD, note_path(number).c_str(), nullptr, 0);
  if (auto exists = check_backup_exists(path); !exists) {  // It may just have expired.
    ::unlink(damage_mark(number).c_str());
    if (!note) remove_notes(number);
    return damaged_backup(volume_, exists.error().context);
  }
  if (is_intact) return found;
  std::string why = found ? "its files differ from its checksum" : found.error().context;
  if (found && has_same_contents(*found, wanted))
    why = "the owners, permissions, times or attributes of its files have changed";
  return damaged_backup(volume_, "the backup " + path + " is damaged: " + why);
}

std::time_t VolumeBackupStore::verified_at(std::uint64_t number) const {
  struct stat info {};
  return ::stat(note_path(number).c_str(), &info) == 0 ? info.st_mtime : 0;
}

void VolumeBackupStore::measure(const OnTreeRead& on_read) const {
  const auto names = names_in_backups(path_);
  if (!names || names->empty()) return;
  std::uint64_t bytes = 0;
  if (has_reflinks(path_, path_)) {
    const auto used = shared_disk_use(path_, on_read);
    if (!used) return;
    bytes = *used;
  } else {
    bytes = disk_use(draft());
    for (const std::uint64_t number : backup_numbers_among(*names)) {
      const auto note = read_note(number);
      bytes += note ? note->backups.front().bytes : disk_use(path_of(number));
    }
  }
  // Another thread that has changed the store measures it itself.
  if (const auto now = names_in_backups(path_); !now || *now != *names) return;
  ::mkdir(notes().c_str(), 0700);
  if (write_file(notes(), note_name(0), std::to_string(bytes), {}) != 0) remove_notes(0);
}

Result<HeldBackups> VolumeBackupStore::list(const HeldBackups& before) const {
  const auto names = names_in_backups(path_);
  if (!names) return names.error();
  HeldBackups held{
      .volume = volume_, .identity = before.identity, .has_only_id = before.has_only_id};
  held.identity.id = id_;
  for (const std::uint64_t number : backup_numbers_among(*names)) {
    const auto known = std::ranges::find(before.backups, number, &HeldBackups::One::number);
    HeldBackups::One& one = held.backups.emplace_back(HeldBackups::One{.number = number});
    if (known != before.backups.end() && known->state == VolumeBackupState::sound) {
      one = *known;
    } else if (const auto note = read_note(number)) {
      one = note->backups.front();
      if (!note->has_only_id && known == before.backups.end()) {
        held.identity = note->identity;
        held.has_only_id = false;
      }
    } else {  // Measuring it would take too long.
      std::error_code ignored;
      one.bytes = std::filesystem::is_empty(path_of(number), ignored) ? 0 : 1;
    }
    if (is_damaged(number)) one.state = VolumeBackupState::damaged;
    held.disk_bytes += one.bytes;
  }
  if (names->empty()) return held;
  std::uint64_t measured = 0;
  const bool is_measured = parse_number(read_file(note_path(0), 100).value_or(""), measured);
  held.disk_bytes = is_measured ? measured : std::max<std::uint64_t>(held.disk_bytes, 1);
  return held;
}

std::set<std::uint64_t> VolumeBackupStore::numbers() const {
  const auto names = names_in_backups(path_);
  return names ? backup_numbers_among(*names) : std::set<std::uint64_t>();
}

std::string VolumeBackupStore::note_name(std::uint64_t number) const {
  return sha256_hex(volume_ + "/" + id_) + "." + std::to_string(number);
}

bool VolumeBackupStore::is_damaged(std::uint64_t number) const {
  return ::access(damage_mark(number).c_str(), F_OK) == 0;
}

// The mark is empty, so that it fits on a full disk.
void VolumeBackupStore::set_damaged(std::uint64_t number, bool has_damage) const {
  if (has_damage == is_damaged(number)) return;
  ::mkdir(notes().c_str(), 0700);
  const std::string mark = damage_mark(number);
  const int status = has_damage ? ::mknod(mark.c_str(), S_IFREG | 0600, 0) : ::unlink(mark.c_str());
  if (status == 0) static_cast<void>(sync_entries(notes()));
}

std::optional<HeldBackups> VolumeBackupStore::read_note(std::uint64_t number) const {
  constexpr std::size_t note_size_max = 64u << 10;
  auto note = parse_held_backups(read_file(note_path(number), note_size_max).value_or(""));
  if (!note || note->identity.id != id_ || note->backups.size() != 1 ||
      note->backups.front().number != number)
    return std::nullopt;
  return *std::move(note);
}

Result<void> VolumeBackupStore::write_note(const HeldBackups& note) const {
  ::mkdir(notes().c_str(), 0700);
  const int code =
      write_file(notes(), note_name(note.backups.front().number), to_json(note), {.durable = true});
  return code == 0 ? Result<void>() : system_error("write to " + notes(), code);
}

void VolumeBackupStore::remove_notes(std::uint64_t number) const {
  for (const std::string& path : {note_path(number), damage_mark(number)}) ::unlink(path.c_str());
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
      if (!held.backups.empty() || held.disk_bytes > 0) all[key] = std::move(held);
    }
  }
  return all;
}

std::uint64_t size_of_files(const std::string& path) {
  std::error_code ignored;
  const bool is_empty = with_file_access([&] { return std::filesystem::is_empty(path, ignored); });
  return is_empty ? 0 : std::max<std::uint64_t>(disk_use(path + "/."), 1);
}

Error damaged_backup(const std::string& volume, std::string sentence) {
  return reasons::backup_damaged.of(std::move(sentence)).with("volume", volume).as(Errc::corrupt);
}

Result<void> check_backup_exists(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0) return {};
  return Error{Errc::not_found, "the backup " + path + " is missing"};
}

}  // namespace cluster::agentlib
