#include "replog/recovery/in_place.hpp"

#include <filesystem>
#include <vector>

#include "base/text/hex.hpp"
#include "replog/journal/journal_keeper.hpp"
#include "replog/recovery/force_new_cluster.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/storage/directory.hpp"
#include "replog/storage/disk_error.hpp"

namespace cluster::replog {
namespace {

bool is_present(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

std::string former_log_in(const std::string& directory, const Identity& identity) {
  return directory + "/former-log-" + hex_of(identity.cluster.value()) + "-" +
         std::to_string(identity.member.value());
}

Result<void> rename_durably(const std::string& from, const std::string& to) {
  std::error_code code;
  std::filesystem::rename(from, to, code);
  if (code) return disk_error("rename " + from, code.value());
  auto synced = sync_parent_of(to);
  return synced ? sync_parent_of(from) : synced;
}

// Moves the entries and snapshots, but not the identity. Reserved space is released.
Result<void> move_log_files(const std::string& from, const std::string& to) {
  if (auto made = make_directory(to); !made) return made;
  std::vector<std::string> names;
  std::error_code code;
  for (std::filesystem::directory_iterator at(from, code), end; !code && at != end;
       at.increment(code)) {
    names.push_back(at->path().filename());
  }
  if (code) return disk_error("list " + from, code.value());
  for (const std::string& name : names) {
    if (journal::is_spare_name(name)) std::filesystem::remove(from + "/" + name, code);
    if (!journal::sequence_of(name) && name != "snapshots" && name != "data.mdb" &&
        name != "lock.mdb")
      continue;
    if (auto moved = rename_durably(from + "/" + name, to + "/" + name); !moved) return moved;
  }
  return {};
}

Result<void> build_new_log(const std::string& directory, ClusterUid cluster, std::uint64_t seed,
                           WallTime now) {
  auto found = inspect_directory(directory, InspectionDepth::quick);
  if (!found) return found.error();
  found->store.reset();
  const Member* self = found->recovered.configuration.find(found->directory.identity.member);
  if (self == nullptr)
    return Error{Errc::invalid_argument, directory + " belongs to no member; use another survivor"};
  const std::string draft = directory + "/recovery.draft";
  if (auto removed = remove_directory(draft); !removed) return removed;
  const auto forced = force_new_cluster(directory, draft, cluster, self->endpoint, seed,
                                        LogOptions().store_bytes_max, now);
  const auto lock = forced ? DirectoryLock::take(directory) : forced.error();
  if (lock) return rename_durably(draft, directory + recovery_ready);
  static_cast<void>(remove_directory(draft));
  return lock.error();
}

// The directory has an identity at all times, so that nobody takes it for a new one.
Result<std::string> exchange_logs(const std::string& directory) {
  const auto lock = DirectoryLock::take(directory);
  if (!lock) return lock.error();
  const std::string ready = directory + recovery_ready;
  const std::string arriving = directory + recovery_arriving;
  if (is_present(ready)) {
    const auto old = read_directory(directory);
    if (!old) return old.error();
    const std::string former = former_log_in(directory, old->identity);
    auto done = move_log_files(directory, former);
    if (done) done = copy_identity(directory, former);
    if (done) done = copy_identity(directory, ready + "/former");
    if (done) done = rename_durably(ready, arriving);
    if (!done) return done.error();
  }
  const auto old = read_directory(arriving + "/former");
  if (!old) return old.error();
  const std::string rest = directory + "/recovery.draft";
  auto done = move_log_files(arriving, directory);
  if (done) done = copy_identity(arriving, directory);
  if (done) done = rename_durably(arriving, rest);
  if (done) done = remove_directory(rest);
  if (!done) return done.error();
  return former_log_in(directory, old->identity);
}

}  // namespace

Result<std::string> force_new_cluster_in_place(const std::string& directory, ClusterUid cluster,
                                               std::uint64_t seed, WallTime now) {
  const auto only_one = DirectoryLock::take(directory + "/recovery.lock");
  if (!only_one) return only_one.error();
  if (check_not_recovering(directory)) {
    if (auto built = build_new_log(directory, cluster, seed, now); !built) return built.error();
  }
  return exchange_logs(directory);
}

Result<void> retire_log(const std::string& directory) {
  const auto lock = DirectoryLock::take(directory);
  if (!lock) return lock.error();
  if (auto whole = check_not_recovering(directory); !whole) return whole;
  if (auto removed = remove_directory(directory + "/formation"); !removed) return removed;
  const auto old = read_directory(directory);
  if (!old) return old.error().code == Errc::not_found ? Result<void>() : old.error();
  const std::string former = former_log_in(directory, old->identity);
  auto moved = move_log_files(directory, former);
  return moved ? rename_durably(directory + "/identity", former + "/identity") : moved;
}

}  // namespace cluster::replog
