// The operations with which the leader takes, restores and deletes scheduled backups. The bytes
// pass between agents as in a move.
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/preparation/volumes.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/storage/staging.hpp"
#include "agentlib/volumes/operations/backup_store.hpp"
#include "agentlib/volumes/operations/volume_procedure.hpp"
#include "agentlib/volumes/sync/sync_pull.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration backup_heartbeat_interval = std::chrono::seconds(10);

VolumeIdentity identity_of_part(const wire::VolumePart& part) {
  const auto identity = parse_volume_identity(part.identity);
  return identity ? *identity : VolumeIdentity();
}

VolumeBackupStore store_of_part(const std::string& directory, const wire::VolumePart& part) {
  return {directory, part.volume, identity_of_part(part).id};
}

std::vector<std::string> holds_of_stores(const wire::StartVolumeOperation& request) {
  std::vector<std::string> names;
  names.reserve(request.parts.size());
  for (const wire::VolumePart& part : request.parts) names.push_back("backups," + part.volume);
  return names;
}

// A restarted agent deletes this, like every unfinished volume.
std::string place_of_capture(const std::string& directory, const wire::VolumePart& part) {
  return place_of_unfinished(directory) + std::to_string(part.backup);
}

}  // namespace

Result<void> VolumeProcedure::capture() {
  Result<void> done = check_captured();
  if (done) done = take_snapshots();
  if (done) done = check_captured();
  if (!done) return done;
  const std::string place = place_of_capture(directory_, request_.parts.front());
  if (std::rename(staging_.c_str(), place.c_str()) != 0)
    return system_error("create " + place, errno);
  done = channel_.reach(wire::VolumePhase::captured);
  // Senders must notice that the files are about to be deleted.
  if (std::rename(place.c_str(), staging_.c_str()) != 0)
    return system_error("remove " + place, errno);
  return done;
}

Result<void> VolumeProcedure::check_captured() const {
  for (const wire::VolumePart& part : request_.parts) {
    if (part.identity.empty()) continue;
    const VolumeCopy copy = inspect_volume(directory_, part.volume);
    if (copy.exists && copy.problem.empty() && copy.identity.superseded_by == 0 &&
        copy.identity.id == identity_of_part(part).id)
      continue;
    return Error{Errc::conflict, "the volume " + part.volume + " has moved or was replaced"};
  }
  return {};
}

Result<std::pair<std::string, std::string>> VolumeProcedure::open_backup(
    const wire::VolumePart& part) const {
  const std::string snapshot = place_of_capture(directory_, part) + "/" + part.volume;
  if (check_backup_exists(snapshot)) return std::pair(snapshot, std::string());
  const VolumeBackupStore store = store_of_part(directory_, part);
  const auto checksum = store.verify(part.backup, while_wanted(), part.sha256);
  if (!checksum) return checksum.error();
  return std::pair(store.path_of(part.backup), *checksum);
}

Result<void> VolumeProcedure::send_backup() {
  const auto found = open_backup(request_.parts.front());
  return found ? send_changes(found->first, found->second) : found.error();
}

Result<void> VolumeProcedure::store_backups() {
  channel_.report(wire::VolumePhase::started);
  std::vector<PulledBackup> pulled;
  auto held = options_.hold(holds_of_stores(request_), IfInUse::share);
  if (!held) return held.error();
  held_ = *std::move(held);
  Result<void> done = fill_stores(pulled);
  // A draft lets the next attempt continue, unless it fills the disk or lies on bad blocks.
  const bool blames_disk =
      !done && done.error().reason != reasons::backup_damaged &&
      (done.error().code == Errc::disk_full || done.error().code == Errc::storage ||
       done.error().code == Errc::corrupt);
  for (const wire::VolumePart& part : request_.parts) {
    const VolumeBackupStore store = store_of_part(directory_, part);
    if (blames_disk) static_cast<void>(store.remove({0}));
    store.measure(while_wanted());
  }
  held_ = {};
  for (const PulledBackup& one : pulled) {
    if (done) done = channel_.send(Bytes(std::to_string(one.traffic)), one.bytes);
  }
  return done;
}

// The leader may adopt whatever is committed, so no part is until the whole snapshot is here.
Result<void> VolumeProcedure::fill_stores(std::vector<PulledBackup>& pulled) const {
  for (const wire::VolumePart& part : request_.parts) {
    const VolumeBackupStore store = store_of_part(directory_, part);
    const auto opened = store.open_draft(std::bind_front(&VolumeProcedure::may_write, this));
    const auto one = opened ? pull_backup(part, store.draft()) : opened.error();
    const auto checksum = one ? tree_checksum(store.draft(), while_wanted()) : one.error();
    if (!checksum) return checksum.error();
    pulled.push_back({one->traffic, *checksum, size_of_files(store.draft())});
  }
  Result<void> done = may_write(0);
  for (std::size_t i = 0; done && i < pulled.size(); ++i) {
    const wire::VolumePart& part = request_.parts[i];
    const HeldBackups::One backup{.number = part.backup,
                                  .bytes = pulled[i].bytes,
                                  .state = VolumeBackupState::sound,
                                  .checksum = pulled[i].checksum};
    done = store_of_part(directory_, part).commit_draft(backup, identity_of_part(part));
  }
  return done;
}

Result<void> VolumeProcedure::remove_backups() {
  channel_.report(wire::VolumePhase::started);
  const auto held = options_.hold(holds_of_stores(request_), IfInUse::share);
  if (!held) return held.error();
  for (const wire::VolumePart& part : request_.parts) {
    const VolumeBackupStore store = store_of_part(directory_, part);
    auto done = store.remove({part.backup});
    store.measure(while_wanted());
    if (!done) return done;
  }
  return {};
}

Result<VolumeProcedure::PulledBackup> VolumeProcedure::pull_backup(const wire::VolumePart& part,
                                                                   const std::string& copy) const {
  const auto address = parse_endpoint(part.peer);
  if (!address) return address.error();
  SyncPull pull(
      std::bind_front(options_.ask, admin::AgentTarget{AgentId(part.peer_agent), *address}),
      part.volume, copy);
  auto heard_at = std::chrono::steady_clock::now();
  pull.read_backup(part, [&](std::uint64_t bytes) {
    if (const auto now = std::chrono::steady_clock::now();
        now > heard_at + backup_heartbeat_interval) {
      heard_at = now;
      pull.keep_alive([](const Result<wire::AdminBody>&) {});
    }
    return may_write(bytes);
  });
  if (auto connected = pull.connect(); !connected) return connected.error();
  if (auto passed = pull.pass(true); !passed) return passed.error();
  return PulledBackup{.traffic = pull.traffic(), .checksum = pull.checksum()};
}

Result<void> VolumeProcedure::stage_backup(const wire::VolumePart& part) {
  if (part.backup == 0) return unpack(part);
  const std::string copy = staging_ + "/" + target_of(part);
  std::string checksum;
  if (part.peer.empty()) {
    const auto found = open_backup(part);
    if (!found) return found.error();
    Result<void> done =
        TreeMirror(found->first, copy).finish(std::bind_front(&VolumeProcedure::may_write, this));
    if (done) done = check_backup_exists(found->first);
    if (done) done = sync_staging(staging_);
    if (!done) return done;
    checksum = found->second;
  } else {
    const auto pulled = pull_backup(part, copy);
    if (!pulled) return pulled.error();
    checksum = pulled->checksum;
  }
  if (checksum.empty()) return {};
  const auto arrived = tree_checksum(copy, while_wanted());
  if (!arrived) return arrived.error();
  if (has_same_contents(*arrived, checksum)) return {};
  // The holder has just verified the backup, and does so again at the next attempt.
  return Error{Errc::storage,
               "the files of " + part.volume +
                   " differ from their backup after the copy; check the disks, and try again"};
}

}  // namespace cluster::agentlib
