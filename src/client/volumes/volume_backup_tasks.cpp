#include "client/volumes/volume_backup_tasks.hpp"

#include <memory>
#include <utility>

#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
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
    using enum admin::VolumeBackupTask::Kind;
    if (task_.kind == back_up) return first().backup.holder.empty() ? upload() : copy_to_holder();
    const Result<void> done = task_.kind == restore ? restore_parts() : remove_part(first());
    if (!done) return done.error();
    return Records();
  }

 private:
  using Part = admin::VolumeBackupPart;
  using Kind = wire::VolumeOperationKind;
  using Phase = wire::VolumePhase;

  const Part& first() const { return task_.parts.front(); }

  backups::Store store_of(const Part& part) const {
    return backups::Store(stop_.token(), part.s3_variables,
                          part.backup.is_confined ? blocked_ranges_ : std::vector<std::string>());
  }

  static wire::VolumePart describe(const Part& part, const admin::AgentTarget& peer) {
    return {.volume = part.volume,
            .disk_bytes = part.backup.bytes,
            .identity = to_json(part.identity),
            .backup = part.backup.holder.empty() ? 0 : part.backup.number,
            .peer = to_string(peer.endpoint),
            .peer_agent = peer.id.value(),
            .kept = part.kept};
  }

  Result<std::unique_ptr<backups::Operation>> begin(const admin::AgentTarget& agent, Kind kind,
                                                    std::vector<wire::VolumePart> parts) {
    const bool replaces = kind == Kind::recover;
    return agents_.start(
        {.name = first().volume, .agent = agent, .hostname = "agent " + agent.id.value()},
        {.kind = kind, .parts = std::move(parts), .replaces = replaces, .stops_tasks = replaces});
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

  Result<void> restore_parts() {
    std::vector<wire::VolumePart> parts;
    for (const Part& part : task_.parts) {
      wire::VolumePart& described = parts.emplace_back(describe(part, part.holder));
      if (part.holder.id == task_.agent.id) described.peer.clear();
      if (!part.backup.holder.empty()) continue;
      const auto manifest = store_of(part).read_manifest(part.backup.file);
      if (!manifest) return manifest.error();
      if (!*manifest) return Error{Errc::not_found, part.backup.file + " has lost its manifest"};
      described.size = (*manifest)->size;
      described.sha256 = (*manifest)->sha256;
    }
    const auto target = begin(task_.agent, Kind::recover, std::move(parts));
    if (!target) return target.error();
    for (const Part& part : task_.parts) {
      if (!part.backup.holder.empty()) continue;
      if (auto sent = download(part, **target); !sent) return sent;
    }
    return backups::advance(**target, {Phase::prepared, Phase::captured, Phase::finished});
  }

  Result<void> download(const Part& part, backups::Operation& target) const {
    const auto source = store_of(part).open_backup(part.backup.file);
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
      const Result<void> removed = store.remove_backup(part.backup.file);
      return removed ? store.remove_backup(part.backup.file + backups::manifest_suffix) : removed;
    }
    const bool prunes = task_.kind == admin::VolumeBackupTask::Kind::prune;
    const Kind kind = prunes ? Kind::prune_backups : Kind::remove_backup;
    const auto holder = begin(part.holder, kind, {describe(part, part.holder)});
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
