// Implements the calls that begin a log in a directory: `Log::found`, `restore` and `recover`.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/reasons/reasons.hpp"
#include "cluster/log.hpp"
#include "replog/founding.hpp"
#include "replog/opened_log.hpp"
#include "replog/recovery/backup_restore.hpp"
#include "replog/recovery/revision_floor.hpp"
#include "replog/recovery/stream_file.hpp"
#include "replog/replica_recovery.hpp"
#include "replog/replica_restore.hpp"
#include "replog/storage/disks.hpp"

namespace cluster::replog {
namespace {

// Leaves an empty directory without an identity.
Result<void> check_has_no_replica(runtime::Host& host, LogOptions options) {
  options.cluster = {};
  options.self = {};
  auto store = open_store_of(host, options, false);
  if (!store && store.error().reason == reasons::no_replica) return {};
  if (!store) return std::move(store).error();
  auto had = (*store)->recover(0);
  if (!had) return std::move(had).error();
  return had->configuration.is_empty() ? Result<void>{} : already_founded_error(options.directory);
}

// The restore itself reports a backup that cannot be read.
NodeId default_restored_id(const std::string& path) {
  StreamFileReader file(path);
  const auto head = BackupReader(file).begin();
  return !head || check_not_removed(*head, NodeId(1)) ? NodeId(1) : unused_member_id(*head);
}

Result<void> restore_directory(runtime::Host& host, const std::string& path, LogOptions& options) {
  if (!options.self)
    options.self = options.members.size() == 1 ? options.members[0].id : default_restored_id(path);
  if (options.self.value() > member_id_max) {
    return Error{Errc::invalid_argument,
                 "LogOptions::self is not in 1.." + std::to_string(member_id_max)};
  }
  if (auto is_free = check_has_no_replica(host, options); !is_free) return is_free;
  auto backup = ReplicaRestore::check(path, options, options.listen, LogId{});
  if (!backup) return std::move(backup).error();
  const BackupHead& head = backup->head();
  if (auto fits = check_not_removed(head, options.self); !fits) return fits;
  if (!options.cluster) options.cluster = head.cluster;
  options.members.clear();
  options.join.clear();

  auto store = open_store_of(host, options, true);
  if (!store) return std::move(store).error();
  auto had = (*store)->recover(0);
  if (!had) return std::move(had).error();
  if (!had->configuration.is_empty()) return already_founded_error(options.directory);
  // A restore overwrites what an interrupted one has left within its own positions.
  const Position last = has_revisions(head.content) ? head.end.next() : head.end;
  if (had->kept_from > head.first ||
      (!had->entries.empty() && had->entries.back().position > last)) {
    return Error{
        Errc::conflict,
        options.directory + " holds an unfinished restore of another backup: delete the directory"};
  }
  const std::string folder = options.directory + "/snapshots";
  auto files =
      host.disks() != nullptr ? host.disks()->open_snapshots(folder) : open_snapshot_files(folder);
  if (!files) return std::move(files).error();
  if (auto cleaned = (*files)->recover_unread(); !cleaned) return std::move(cleaned).error();
  (*files)->keep_newest(0, {});
  return backup->write(host, *std::move(store), *std::move(files), had->promised);
}

Result<void> recover_directory(runtime::Host& host, LogOptions& options) {
  const std::vector<Peer> members = std::exchange(options.members, {});
  options.join.clear();
  auto opened = open_directory(host, options);
  if (!opened && opened.error().reason == reasons::no_replica) {
    return reasons::no_replica.of(options.directory + " has no replica to recover")
        .as(Errc::not_found);
  }
  if (!opened) return std::move(opened).error();
  const Identity& identity = opened->store->identity();
  LogOptions named = options;
  named.self = identity.member;
  named.members = members;
  auto changes = changes_to_recover(*opened, named, options.listen, identity.incarnation,
                                    FoundingId::of_successor(host.random_seed()), host.wall_now());
  return changes ? opened->store->commit(*changes) : std::move(changes).error();
}

Result<Log> open_after(const std::string& step, Runtime& runtime, LogOptions options) {
  auto log = Log::open(runtime, std::move(options));
  if (log) return log;
  return reasons::reworded(
      log.error(), log.error().context + "; the " + step + " is complete, so call Log::open next");
}

}  // namespace
}  // namespace cluster::replog

namespace cluster {

Result<Log> Log::found(Runtime& runtime, LogOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  auto ready = replog::check_can_found(options);
  if (ready) ready = replog::complete_options(options);
  if (ready) ready = replog::check_has_no_replica(runtime.host(), options);
  if (!ready) return std::move(ready).error();
  return open(runtime, std::move(options));
}

Result<Log> Log::restore(Runtime& runtime, const std::string& path, LogOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  auto restored = replog::restore_directory(runtime.host(), path, options);
  if (!restored) return std::move(restored).error();
  return replog::open_after("restore", runtime, std::move(options));
}

Result<Log> Log::recover(Runtime& runtime, LogOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  auto recovered = replog::recover_directory(runtime.host(), options);
  if (!recovered) return std::move(recovered).error();
  return replog::open_after("recovery", runtime, std::move(options));
}

}  // namespace cluster
