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

Result<void> VolumeProcedure::send_backup() {
  const wire::VolumePart& part = request_.parts.front();
  std::string path = place_of_capture(directory_, part) + "/" + part.volume;
  if (!check_backup_exists(path)) path = store_of_part(directory_, part).path_of(part.backup);
  const Result<void> found = check_backup_exists(path);
  return found ? send_changes(path) : found;
}

// The leader may adopt whatever is committed, so no part is until the whole snapshot is here.
Result<void> VolumeProcedure::store_backups() {
  channel_.report(wire::VolumePhase::started);
  const auto held = options_.hold(holds_of_stores(request_), IfInUse::share);
  if (!held) return held.error();
  std::vector<std::pair<std::uint64_t, std::uint64_t>> pulled;  // Their traffic and size.
  for (const wire::VolumePart& part : request_.parts) {
    const VolumeBackupStore store = store_of_part(directory_, part);
    const auto opened = store.open_draft(std::bind_front(&VolumeProcedure::may_write, this));
    const auto traffic = opened ? pull_backup(part, store.draft()) : opened.error();
    if (!traffic) return traffic.error();
    pulled.emplace_back(*traffic, size_of(store.draft()));
  }
  Result<void> done;
  for (std::size_t i = 0; done && i < pulled.size(); ++i) {
    const wire::VolumePart& part = request_.parts[i];
    done = store_of_part(directory_, part)
               .commit_draft({part.backup, pulled[i].second}, identity_of_part(part));
  }
  for (const auto& [traffic, bytes] : pulled) {
    if (done) done = channel_.send(Bytes(std::to_string(traffic)), bytes);
  }
  return done;
}

Result<void> VolumeProcedure::remove_backups() {
  channel_.report(wire::VolumePhase::started);
  const auto held = options_.hold(holds_of_stores(request_), IfInUse::share);
  if (!held) return held.error();
  const bool prunes = request_.kind == wire::VolumeOperationKind::prune_backups;
  for (const wire::VolumePart& part : request_.parts) {
    const VolumeBackupStore store = store_of_part(directory_, part);
    auto done = prunes ? store.prune(part.backup, part.kept) : store.remove({part.backup});
    if (!done) return done;
  }
  return {};
}

Result<std::uint64_t> VolumeProcedure::pull_backup(const wire::VolumePart& part,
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
  const Result<bool> connected = pull.connect();
  if (!connected) return connected.error();
  if (!*connected)
    return Error{Errc::unsupported, "agent " + part.peer_agent + " needs an upgrade"};
  if (auto passed = pull.pass(true); !passed) return passed.error();
  return pull.traffic();
}

Result<void> VolumeProcedure::stage_backup(const wire::VolumePart& part) {
  if (part.backup == 0) return unpack(part);
  const std::string copy = staging_ + "/" + part.volume;
  if (!part.peer.empty()) {
    const auto pulled = pull_backup(part, copy);
    return pulled ? Result<void>() : pulled.error();
  }
  const std::string path = store_of_part(directory_, part).path_of(part.backup);
  Result<void> done = check_backup_exists(path);
  if (done)
    done = TreeMirror(path, copy).finish(std::bind_front(&VolumeProcedure::may_write, this));
  if (done) done = check_backup_exists(path);
  return done ? sync_staging(staging_) : done;
}

// A repeated request must not undo what tasks have written since the first.
Result<void> VolumeProcedure::stage_identities() const {
  for (const wire::VolumePart& part : request_.parts) {
    const auto present = read_identity(directory_, part.volume);
    const auto next =
        present ? identity_after_recovery(*present, identity_of_part(part)) : present.error();
    if (!next) return Error{next.error().code, part.volume + ": " + next.error().context};
    if (auto written = stage_identity(staging_, part.volume, *next); !written) return written;
  }
  return {};
}

}  // namespace cluster::agentlib
