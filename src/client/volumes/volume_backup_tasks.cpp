#include "client/volumes/volume_backup_tasks.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/random.hpp"
#include "base/reasons/reasons.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
#include "client/volumes/scheduled_archives.hpp"
#include "client/volumes/volume_backups/backups.hpp"
#include "client/volumes/volume_work.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

class VolumeBackupRun {
 public:
  using Records = std::vector<StoredVolumeBackup>;

  VolumeBackupRun(const Call& call, const admin::VolumeBackupTask& task,
                  const std::vector<std::string>& blocked_ranges)
      : task_(task),
        blocked_ranges_(blocked_ranges),
        stop_(call),
        host_(call),
        agents_(agent_link_of(call, stop_.token()), {}) {}

  Result<Records> run() {
    Result<Records> result = carry_out();
    if (result || result.error().reason != reasons::backup_damaged) return result;
    // A sender cannot tell a snapshot that has ended from a missing backup.
    Error error = result.error();
    for (const Part& part : task_.parts) {
      if (task_.kind == TaskKind::back_up ||
          (part.is_snapshot && error.reason.value("volume") == part.volume)) {
        error.code = Errc::unreachable;
        error.reason.name = reasons::volume_operation_failed.name;
      }
    }
    return error;
  }

 private:
  using Part = admin::VolumeBackupPart;
  using TaskKind = admin::VolumeBackupTask::Kind;
  using Kind = wire::VolumeOperationKind;
  using Phase = wire::VolumePhase;

  Result<Records> carry_out() {
    Result<void> done;
    switch (task_.kind) {
      case TaskKind::back_up: return first().backup.holder.empty() ? upload() : copy_to_holder();
      case TaskKind::list: return list_scheduled_archives(store_of(first()), task_);
      case TaskKind::restore: done = bring_files(Kind::recover); break;
      case TaskKind::stage: done = bring_files(Kind::stage); break;
      case TaskKind::activate: done = end_restore(Kind::activate); break;
      case TaskKind::discard: done = end_restore(Kind::discard); break;
      case TaskKind::remove: done = remove_part(first()); break;
    }
    if (!done) return done.error();
    return Records();
  }

  const Part& first() const { return task_.parts.front(); }

  backups::Store store_of(const Part& part) const {
    return backups::Store(stop_.token(), part.s3_variables,
                          part.backup.is_confined ? blocked_ranges_ : std::vector<std::string>());
  }

  static wire::VolumePart describe(const Part& part, const admin::AgentTarget& peer) {
    return {.volume = part.volume,
            .target = part.target,
            .sha256 = part.backup.checksum,
            .disk_bytes = part.backup.bytes,
            .identity = to_json(part.identity),
            .backup = part.backup.holder.empty() ? 0 : part.backup.number,
            .peer = to_string(peer.endpoint),
            .peer_agent = peer.id.value(),
            .target_identity = to_json(part.target_identity)};
  }

  Result<std::unique_ptr<backups::Operation>> begin(const admin::AgentTarget& agent, Kind kind,
                                                    std::vector<wire::VolumePart> parts) {
    const auto is_new = [](const Part& part) { return !part.target.empty() && !part.is_snapshot; };
    const bool replaces =
        (kind == Kind::recover || kind >= Kind::stage) && std::ranges::none_of(task_.parts, is_new);
    return agents_.start({.name = {}, .agent = agent, .hostname = "agent " + agent.id.value()},
                         {.kind = kind,
                          .parts = std::move(parts),
                          .replaces = replaces,
                          .stops_tasks = replaces,
                          .move = kind >= Kind::stage ? task_.restore : 0});
  }

  Result<Records> copy_to_holder() {
    std::vector<wire::VolumePart> parts;
    for (const Part& part : task_.parts) parts.push_back(describe(part, task_.agent));
    const auto source = begin(task_.agent, Kind::capture, parts);
    if (!source) return source.error();
    if (auto done = backups::advance(**source, {Phase::captured}); !done) return done.error();
    const auto holder = begin(first().holder, Kind::store_backup, parts);
    if (!holder) return holder.error();
    Records records;
    for (const Part& part : task_.parts) {
      const auto traffic = (*holder)->read();
      if (!traffic) return traffic.error();
      StoredVolumeBackup& record = records.emplace_back(part.backup);
      record.bytes = (*holder)->disk_bytes().value_or(0);
      if (const auto sent = parse_whole_number(traffic->view(), 0, UINT64_MAX))
        record.sent_bytes = *sent;
    }
    // The backup counts even if its source is lost now.
    (*source)->allow(Phase::finished);
    return records;
  }

  Result<Records> upload() {
    const backups::Store store = store_of(first());
    agents_.use_store(store);
    backups::Request request{.place = backups::place_within(first().backup.file, ""),
                             .snapshot = true};
    for (const Part& part : task_.parts) {
      request.marks.push_back(schedule_mark_of(part));
      request.parts.push_back({.name = part.volume,
                               .agent = task_.agent,
                               .hostname = "agent " + task_.agent.id.value(),
                               .identity = to_json(part.identity)});
    }
    Records records;
    const auto on_written = [&](const backups::Part&, const std::string& file, std::uint64_t size) {
      StoredVolumeBackup& record = records.emplace_back(task_.parts[records.size()].backup);
      record.file = file;
      record.bytes = record.sent_bytes = size;
      // The credentials may lack the permission to read.
      if (const auto manifest = store.read_manifest(file); manifest && *manifest)
        record.bytes = (*manifest)->disk_bytes;
    };
    StepRunner steps(host_);
    const Result<void> done = backups::back_up(steps, agents_, request, on_written);
    if (!done && records.size() < task_.parts.size()) return done.error();
    return records;
  }

  Result<void> bring_files(Kind kind) {
    std::vector<wire::VolumePart> parts;
    for (const Part& part : task_.parts) {
      wire::VolumePart& described = parts.emplace_back(describe(part, part.holder));
      if (part.holder.id == task_.agent.id) described.peer.clear();
      if (!part.backup.holder.empty()) continue;
      const auto manifest = manifest_of(part);
      if (!manifest) return manifest.error();
      described.size = manifest->size;
      described.sha256 = manifest->sha256;
    }
    const auto snapshots = capture_replica(parts);
    if (!snapshots) return snapshots.error();
    const auto target = begin(task_.agent, kind, parts);
    if (!target) return target.error();
    if (kind == Kind::stage) {
      const auto wanted = (*target)->read();
      if (!wanted) return wanted.error();
      if (wanted->empty()) return {};
    }
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (!task_.parts[i].backup.holder.empty()) continue;
      if (auto sent = download(task_.parts[i], parts[i].size, **target); !sent) return sent;
    }
    Result<void> done =
        backups::advance(**target, {Phase::prepared, Phase::captured, Phase::finished});
    if (*snapshots) (*snapshots)->allow(Phase::finished);
    return done;
  }

  // Returns the operation that keeps the snapshots of the parts that need one, or null.
  Result<std::unique_ptr<backups::Operation>> capture_replica(
      std::vector<wire::VolumePart>& parts) {
    const auto found = std::ranges::find_if(task_.parts, &Part::is_snapshot);
    if (found == task_.parts.end()) return std::unique_ptr<backups::Operation>();
    const std::uint64_t number = system_random() | 1u;
    std::vector<wire::VolumePart> captured;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (!task_.parts[i].is_snapshot) continue;
      parts[i].backup = number;
      captured.push_back(parts[i]);
    }
    auto source = begin(found->holder, Kind::capture, std::move(captured));
    if (!source) return source;
    if (auto done = backups::advance(**source, {Phase::captured}); !done) return done.error();
    return source;
  }

  Result<void> end_restore(Kind kind) {
    std::vector<wire::VolumePart> parts;
    for (const Part& part : task_.parts) parts.push_back(describe(part, part.holder));
    const auto target = begin(task_.agent, kind, std::move(parts));
    return target ? backups::advance(**target, {Phase::finished}) : target.error();
  }

  // Only a successful response of the server can show that an archive is damaged or missing.
  Result<backups::Manifest> manifest_of(const Part& part) const {
    const std::string& file = part.backup.file;
    const auto damaged = [&](const std::string& why) {
      return reasons::backup_damaged.of("the backup " + file + " " + why)
          .with("volume", part.volume)
          .as(Errc::corrupt);
    };
    const auto missing = [&](const std::string& why) {
      Error error = damaged(why);
      error.reason.values["missing"] = file;
      return error;
    };
    const backups::Store store = store_of(part);
    const auto size = store.size_of_backup(file);
    if (!size) return size.error().code == Errc::not_found ? missing("is missing") : size.error();
    const auto manifest = store.read_manifest(file);
    if (!manifest && manifest.error().code != Errc::corrupt) return manifest.error();
    if (!manifest) return damaged("has a damaged manifest");
    if (!*manifest) return missing("has lost its manifest");
    if (*size != (*manifest)->size)
      return damaged("is damaged: its size differs from its manifest");
    return **manifest;
  }

  Result<void> download(const Part& part, std::uint64_t size, backups::Operation& target) const {
    const auto source = store_of(part).open_backup(part.backup.file, size);
    if (!source) return source.error();
    for (;;) {
      const auto data = (*source)->read();
      if (!data) return data.error();
      if (auto written = target.write(*data); !written || data->empty()) return written;
    }
  }

  Result<void> remove_part(const Part& part) {
    if (part.backup.holder.empty()) {
      const backups::Store store = store_of(part);
      Result<void> removed = store.remove_backup(part.backup.file);
      if (removed) removed = store.remove_backup(part.backup.file + backups::manifest_suffix);
      if (removed || removed.error().reason != reasons::s3_denied) return removed;
      return reasons::s3_denied.of(removed.error().context).as(Errc::permission);
    }
    const auto holder = begin(part.holder, Kind::remove_backup, {describe(part, part.holder)});
    return holder ? backups::advance(**holder, {Phase::finished}) : holder.error();
  }

  const admin::VolumeBackupTask& task_;
  const std::vector<std::string>& blocked_ranges_;
  const StopWithCall stop_;
  CallHost<> host_;
  backups::Agents agents_;
};

}  // namespace

Op<std::vector<StoredVolumeBackup>> run_volume_backup_task(
    Call call, admin::VolumeBackupTask task, std::vector<std::string> blocked_ranges) {
  blocked_ranges.insert(blocked_ranges.end(), {"127.0.0.0/8", "0.0.0.0", "::1", "::"});
  return run_on_thread<VolumeBackupRun::Records>(
      std::move(call), [work = std::move(task), ranges = std::move(blocked_ranges)](
                           const Call& own) { return VolumeBackupRun(own, work, ranges).run(); });
}

}  // namespace cluster::calls
