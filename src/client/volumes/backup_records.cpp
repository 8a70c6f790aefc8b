#include "client/volumes/backup_records.hpp"

#include <algorithm>
#include <utility>

#include "api/wire/backup_messages.hpp"
#include "client/backups/store/store.hpp"
#include "client/steps/on_thread.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

Result<std::vector<VolumeBackupInfo>> volume_backups_call(const Call& call,
                                                          const std::string& name) {
  auto records = call.ask<wire::VolumeBackupRows>(wire::GetVolumeBackups()).get();
  if (!records) return records.error();
  std::erase_if(records->rows, [&](const VolumeBackupInfo& row) {
    if (name.empty()) return !call.shows(row.name);
    return row.name != name && row.service != name && !row.name.starts_with(name + ".");
  });
  return std::move(records->rows);
}

Result<void> forget_backup_call(const Call& call, const std::string& name,
                                const std::string& place) {
  auto rows = volume_backups_call(call, name);
  if (!rows) return rows.error();
  std::erase_if(*rows, [&](const VolumeBackupInfo& row) { return row.place != place; });
  if (rows->empty()) {
    return Error{Errc::not_found, "no backup of " + name + " is recorded at " + place +
                                      "; `cluster volumes backups` lists them"};
  }
  return call.change<void>(wire::RecordVolumeBackupsRequest{.removed = *std::move(rows)}, {}).get();
}

}  // namespace

VolumeBackupInfo backup_record(const backups::Part& part, const std::string& place,
                               std::uint64_t size) {
  const backups::Location location = backups::locate(place);
  return {.name = part.name,
          .service = part.service,
          .place = location.place,
          .machine = location.machine,
          .size = size,
          .is_dump = !part.task.empty(),
          .role = part.role};
}

Result<void> record_backups(const Call& call, const std::vector<VolumeBackupInfo>& added,
                            const std::vector<std::string>& removed) {
  if (added.empty()) return {};
  wire::RecordVolumeBackupsRequest request{.added = added};
  for (const std::string& place : removed) {
    for (VolumeBackupInfo row : added) {
      if (!place.substr(place.rfind('/') + 1).starts_with(row.name)) continue;
      row.place = backups::locate(place).place;
      request.removed.push_back(std::move(row));
    }
  }
  return call.change<void>(request, {}).get();
}

}  // namespace cluster::calls

namespace cluster {

Op<std::vector<VolumeBackupInfo>> Client::VolumeApi::list_backups(
    VolumeBackupListOptions options) const {
  if (!options.name.empty()) options.name = qualified_name(client_.project_, options.name);
  return calls::start_on_thread(client_, calls::volume_backups_call, std::move(options.name));
}

Op<void> Client::VolumeApi::forget_backup(std::string name, std::string place) const {
  name = qualified_name(client_.project_, name);
  return calls::start_on_thread(client_, calls::forget_backup_call, std::move(name),
                                std::move(place));
}

}  // namespace cluster
