#include "replog/hosting/stored_replica.hpp"

#include <algorithm>
#include <utility>

#include "replog/opened_log.hpp"
#include "replog/replica_recovery.hpp"
#include "replog/replica_restore.hpp"
#include "replog/storage/directory.hpp"
#include "replog/storage/disks.hpp"

namespace cluster::replog {

StoredReplica::StoredReplica(runtime::Host& host, SharedStore& store,
                             const std::string& host_directory, LogId log)
    : host_(host),
      store_(store),
      log_(log),
      directory_(host_directory + "/log-" + std::to_string(log.value())) {}

Result<void> StoredReplica::remove() {
  return store_.state_of(log_) ? begin_generation() : remove_files();
}

Result<void> StoredReplica::clean_up() {
  const LogState found = state();
  const bool is_empty = found == LogState{.promised = found.promised, .mark = found.mark};
  return is_empty ? remove_files() : begin_generation();
}

Result<void> StoredReplica::revive(const LogOptions& options) {
  if (!state().mark.is_removed) return {};
  if (options.members.empty() && options.join.empty()) {
    return no_replica_error(name() + " was removed here");
  }
  auto done = check_state_is_new(options, name());
  if (done) done = clean_up();
  return done ? mark_present() : done;
}

Result<void> StoredReplica::restore(const std::string& path, const LogOptions& options,
                                    const Endpoint& listen) {
  if (exists()) {
    return Error{Errc::already_exists, name() + " is on this host: remove it, or use another id"};
  }
  auto backup = ReplicaRestore::check(path, options, listen, log_);
  if (!backup) return std::move(backup).error();

  // The replica counts as removed until all of it is durable.
  if (auto begun = begin_generation(); !begun) return begun;
  auto snapshots = open_snapshots();
  if (!snapshots) return std::move(snapshots).error();
  auto restored =
      backup->write(host_, store_.store_of(log_), *std::move(snapshots), state().promised,
                    [this](std::uint64_t bytes) { return check_space(bytes); });
  if (restored) return mark_present();
  static_cast<void>(clean_up());  // The next start repeats it.
  return restored;
}

Result<void> StoredReplica::recover(LogOptions options, const Endpoint& listen) {
  if (!exists()) return Error{Errc::not_found, name() + " has no replica on this host"};
  auto opened = recover_log(host_, store_.store_of(log_), options, shared_window_bytes, log_);
  if (!opened) return std::move(opened).error();
  ReplicaMark mark = state().mark;
  mark.incarnation = host_.random_seed() | 1;
  auto changes = changes_to_recover(*opened, options, listen, mark.incarnation,
                                    FoundingId::of_successor(mark.incarnation), host_.wall_now());
  if (!changes) return std::move(changes).error();
  return store_.commit_mark(log_, mark, *changes);
}

bool StoredReplica::exists() const { return std::ranges::binary_search(store_.logs(), log_); }

Result<void> StoredReplica::begin_generation() {
  const ReplicaMark next{.generation = state().mark.generation + 1,
                         .incarnation = host_.random_seed() | 1,
                         .is_removed = true};
  auto committed = store_.commit_mark(log_, next);
  return committed ? remove_files() : committed;
}

Result<void> StoredReplica::mark_present() {
  ReplicaMark mark = state().mark;
  mark.is_removed = false;
  return store_.commit_mark(log_, mark);
}

Result<void> StoredReplica::remove_files() {
  if (host_.disks() == nullptr) return remove_directory(directory_);
  auto snapshots = open_snapshots();
  if (!snapshots) return std::move(snapshots).error();
  (*snapshots)->keep_newest(0, {});
  return (*snapshots)->mark_state_incomplete(false);
}

Result<std::unique_ptr<SnapshotFiles>> StoredReplica::open_snapshots() {
  const std::string path = directory_ + "/snapshots";
  return host_.disks() != nullptr ? host_.disks()->open_snapshots(path) : open_snapshot_files(path);
}

// A full store would stop all logs.
Result<void> StoredReplica::check_space(std::uint64_t bytes) const {
  if (store_.has_room_for(bytes)) return {};
  return Error{Errc::disk_full, "the entries do not fit: raise LogHostOptions::store_bytes_max"};
}

}  // namespace cluster::replog
