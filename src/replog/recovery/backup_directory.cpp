// Backs up a member that is not running.
#include <algorithm>

#include "replog/protocol/second_log.hpp"
#include "replog/recovery/backup.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/recovery/new_cluster.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t read_bytes = 8u << 20;

Result<void> check(const std::string& directory, const Inspection& found) {
  if (found.is_in_use) {
    return Error{Errc::address_in_use,
                 directory + " is in use: stop its member, or back up the running cluster"};
  }
  if (found.fatal) return *found.fatal;
  const Identity& identity = found.directory.identity;
  if (found.recovered.configuration.record().is_second_log) {
    return second_log_error(directory, identity.member);
  }
  if (auto sound = check_source(directory, *found.store, found.recovered); !sound) return sound;
  auto is_elsewhere = has_state_elsewhere(directory, *found.store, found.recovered);
  if (!is_elsewhere) return std::move(is_elsewhere).error();
  if (!*is_elsewhere) return {};
  return Error{
      Errc::unsupported,
      directory + " lacks the data before position " + to_field(found.recovered.kept_from) +
          ", which is in a DurableState; open the log with it, and call Log::backup_local"};
}

Result<void> put_snapshot(const std::string& directory, const SnapshotOffered& about,
                          BackupWriter& out) {
  auto reader = open_snapshot(directory, about);
  if (!reader) return std::move(reader).error();
  for (;;) {
    auto part = (*reader)->read(read_bytes);
    if (!part) return std::move(part).error();
    if (part->empty()) return {};
    if (auto put = out.put_snapshot(part->view()); !put) return put;
  }
}

}  // namespace

Result<BackupHead> back_up_directory(const std::string& directory, WallTime now,
                                     SnapshotWriter& to) {
  auto found = inspect_directory(directory, InspectionDepth::quick);
  if (!found) return std::move(found).error();
  if (auto checked = check(directory, *found); !checked) return std::move(checked).error();
  const Recovered& recovered = found->recovered;
  auto snapshot = newest_snapshot(directory, recovered.kept_from);
  if (!snapshot) return std::move(snapshot).error();

  // A snapshot contains only chosen entries, so everything before its end was chosen.
  const Position reached = *snapshot ? (*snapshot)->end : Position(1);
  const Position decided = std::max(recovered.chosen_end, reached);
  auto open = settle_rest(*found, decided);
  if (!open) return std::move(open).error();
  BackupHead head{.cluster = found->directory.identity.cluster,
                  .member = found->directory.identity.member,
                  .first = *snapshot ? reached : recovered.kept_from,
                  .end = open->end,
                  .decided_end = decided,
                  .term = std::max(open->term, term_of(recovered.promised)),
                  .taken_at = now,
                  .content = found->directory.identity.content,
                  .members = recovered.configuration.ids()};
  if (*snapshot) head.snapshot = {(*snapshot)->size, (*snapshot)->checksum};

  BackupWriter out(to);
  auto put = out.begin(head);
  if (put && *snapshot) put = put_snapshot(directory, **snapshot, out);
  if (put) {
    put = read_chosen(*found->store, head.first, decided, [&](std::vector<LogEntry> entries) {
      return out.put_log_entries(std::move(entries));
    });
  }
  if (put) put = out.put_log_entries(std::move(open->entries));
  if (put) put = out.finish();
  if (!put) return std::move(put).error();
  return head;
}

}  // namespace cluster::replog
