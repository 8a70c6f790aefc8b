#include "client/backups/master_backup.hpp"

#include <fmt/format.h>

#include <utility>

#include "api/wire/file_messages.hpp"
#include "base/reasons/statement.hpp"
#include "client/masters/reports.hpp"
#include "client/start.hpp"
#include "replog/recovery/stream_file.hpp"

namespace cluster::calls {
namespace {

// A master may discard entries or snapshots while the backup reads them.
constexpr int master_backup_attempts_max = 5;

// Reads the backup of one master in pieces.
class LiveBackup {
 public:
  LiveBackup(const Call& call, Endpoint master) : call_(call), master_(std::move(master)) {}

  Result<replog::BackupHead> write(SnapshotWriter& to) {
    auto begun = ask<wire::BackupBegun>(wire::BeginBackup{});
    if (!begun) return std::move(begun).error();
    secrets_keys_ = begun->secrets_keys;
    replog::BackupHead head{.cluster = begun->cluster,
                            .member = begun->member,
                            .first = begun->first,
                            .end = begun->end,
                            .decided_end = begun->end,
                            .term = begun->term,
                            .taken_at = call_.host().wall_now(),
                            .content = LogContent::node};
    const auto status = ask<wire::MasterStatus>(wire::GetStatus{});
    if (!status) return status.error();
    for (const wire::MasterRow& member : status->members) head.members.push_back(member.id);
    if (begun->snapshot) head.snapshot = {begun->snapshot->size, begun->snapshot->checksum};
    replog::BackupWriter out(to);
    auto put = out.begin(head);
    if (put && begun->snapshot) put = put_snapshot(*begun->snapshot, out);
    if (put) put = put_entries(head, out);
    if (put) put = out.finish();
    if (!put) return std::move(put).error();
    return head;
  }

  const std::optional<std::vector<std::string>>& secrets_keys() const { return secrets_keys_; }

 private:
  template <class Answer>
  Result<Answer> ask(wire::AdminBody request) {
    return call_.ask_at<Answer>(master_, std::move(request)).get();
  }

  Result<void> put_snapshot(const wire::BackupBegun::Snapshot& snapshot,
                            replog::BackupWriter& out) {
    for (std::uint64_t offset = 0; offset < snapshot.size;) {
      auto part = ask<wire::LogChunk>(wire::ReadSnapshot{.id = snapshot.id, .offset = offset});
      if (!part) return std::move(part).error();
      if (part->data.empty()) return Error{Errc::protocol, "a snapshot ended before its size"};
      offset += part->data.size();
      if (auto put = out.put_snapshot(part->data.view()); !put) return put;
    }
    return {};
  }

  Result<void> put_entries(const replog::BackupHead& head, replog::BackupWriter& out) {
    for (Position next = head.first; next < head.end;) {
      auto some = ask<wire::LogEntries>(wire::ReadEntries{.from = next, .to = head.end});
      if (!some) return std::move(some).error();
      if (some->entries.empty()) break;  // The remaining entries are internal to the log.
      if (some->entries.front().position < next || some->entries.back().position >= head.end) {
        return Error{Errc::protocol, "a master told other entries than it was asked for"};
      }
      next = some->entries.back().position.next();
      if (auto put = out.put_entries(some->entries); !put) return put;
    }
    return {};
  }

  const Call& call_;
  Endpoint master_;
  std::optional<std::vector<std::string>> secrets_keys_;
};

// Takes the backup from the first master that delivers all of it. Blocks.
Result<void> write_master_backup(const Call& call, const std::string& path, MasterBackup& result) {
  Error last{Errc::unreachable, "no master is known"};
  for (const Endpoint& master : entry_points(call)) {
    for (int attempt = 0; attempt < master_backup_attempts_max; ++attempt) {
      auto file = replog::StreamFile::create(path);
      if (!file) return std::move(file).error();
      LiveBackup backup(call, master);
      const auto head = backup.write(**file);
      if (head) {
        result = master_backup_of(*head, (*file)->size());
        result.secrets_keys = backup.secrets_keys();
        return (*file)->finish();
      }
      if (auto ended = call.ended()) return *ended;
      last = reasons::reworded(
          head.error(), fmt::format("master {}: {}", to_string(master), head.error().context));
      if (last.code == Errc::storage) return last;
      if (last.code != Errc::truncated && last.code != Errc::not_found) break;
    }
  }
  return last;
}

Op<MasterBackup> take_master_backup(Call call, std::string path) {
  if (path.empty()) co_return Error{Errc::invalid_argument, "name the file for the backup"};
  MasterBackup backup;
  auto writing = call.blocking([&] { return write_master_backup(call, path, backup); });
  const auto written = co_await writing;
  if (!written) co_return written.error();
  co_return backup;
}

}  // namespace

Result<replog::BackupHead> copy_master_backup(const Call& call, const Endpoint& master,
                                              SnapshotWriter& to) {
  return LiveBackup(call, master).write(to);
}

MasterBackup master_backup_of(const replog::BackupHead& head, std::uint64_t file_bytes) {
  return {.cluster = head.cluster,
          .member = head.member,
          .first = head.first.value(),
          .end = head.end.value(),
          .decided_end = head.decided_end.value(),
          .term = head.term,
          .taken_at = head.taken_at,
          .snapshot_bytes = head.snapshot ? head.snapshot->size : 0,
          .file_bytes = file_bytes};
}

}  // namespace cluster::calls

namespace cluster {

Op<MasterBackup> Client::BackupApi::create(std::string path) const {
  return calls::start(client_, calls::take_master_backup, std::move(path));
}

}  // namespace cluster
