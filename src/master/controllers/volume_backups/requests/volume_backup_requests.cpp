// Requests that record and list backups of volumes. One document of bounded size has all records.
#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "api/model/document_kind.hpp"
#include "api/wire/backup_messages.hpp"
#include "base/field_json.hpp"
#include "base/task/spec_rules.hpp"
#include "master/controllers/backups/backup_schedule.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/teams.hpp"
#include "master/state/volume_access.hpp"

namespace cluster::operators {
namespace {

constexpr const char* volume_backups_document = "history/volume-backups";
constexpr std::size_t backups_of_volume_max = 20;
constexpr std::size_t backup_records_size_max = 256 << 10;
constexpr std::size_t backup_row_size_max = 2000;
constexpr std::size_t backup_changes_max = 2000;

Result<wire::VolumeBackupRows> decode_volume_backups(std::string_view json) {
  wire::VolumeBackupRows records;
  const auto object = fields::parse_object(json, "the records of backups");
  if (!object) return object.error();
  fields::Reader reader;
  reader.read(*object, records);
  if (reader.problem.empty()) return records;
  return Error{Errc::unsupported, "a later version has recorded backups: " + reader.problem};
}

std::string encode_volume_backups(const wire::VolumeBackupRows& records) {
  return printed(fields::json_of(records));
}

constexpr DocumentKind<wire::VolumeBackupRows> volume_backup_records{
    .prefix = volume_backups_document,
    .decode = decode_volume_backups,
    .encode = encode_volume_backups};

// Callers can invent subroles, so these share the space of their top role.
std::string owner_of_backup(const VolumeBackupInfo& row) {
  const std::string project(project_of_name(row.name));
  return project.empty() ? row.role.substr(0, row.role.find('/')) : '/' + project;
}

// Drops records of the owners that use the most space. An owner keeps the newest record of each
// volume first, then its second newest, and so on.
void trim_volume_backups(std::vector<VolumeBackupInfo>& rows) {
  std::map<std::pair<std::string, std::string>, std::size_t> counts;
  std::multimap<std::size_t, VolumeBackupInfo*> by_rank;
  for (VolumeBackupInfo& row : rows) by_rank.emplace(counts[{row.role, row.name}]++, &row);
  std::map<std::string, std::size_t> used;
  std::multimap<std::size_t, std::pair<VolumeBackupInfo*, std::size_t>> by_use;
  for (const auto& [rank, row] : by_rank) {
    if (rank >= backups_of_volume_max) {
      row->name.clear();
      continue;
    }
    const std::size_t size = printed(fields::json_of(*row)).size();
    by_use.emplace(used[owner_of_backup(*row)] += size, std::pair(row, size));
  }
  std::size_t total = 0;
  for (const auto& [use, sized] : by_use) {
    total += sized.second;
    if (total > backup_records_size_max) sized.first->name.clear();
  }
  std::erase_if(rows, [](const VolumeBackupInfo& row) { return row.name.empty(); });
}

std::string problem_of_backup_record(const VolumeBackupInfo& row) {
  if (!rules::is_scoped_id(row.name)) return "a backup needs the name of a volume or an instance";
  if (row.is_dump && row.name != row.service && !row.name.starts_with(row.service + ".")) {
    return row.name + " is no instance of the service that the backup names";
  }
  const std::size_t size =
      row.place.size() + row.machine.size() + row.service.size() + row.role.size();
  return size <= backup_row_size_max ? "" : "the location of a backup has over 2000 characters";
}

AccessObject object_of_backup(const VolumeBackupInfo& row) {
  return {.role = row.role, .job = row.service.empty() ? row.name : row.service, .is_job = true};
}

bool is_same_backup(const VolumeBackupInfo& a, const VolumeBackupInfo& b) {
  return a.name == b.name && a.place == b.place && a.machine == b.machine &&
         a.service == b.service && a.is_dump == b.is_dump;
}

void get_volume_backups(const Call& call, const wire::GetVolumeBackups&) {
  auto records = volume_backup_records.find(call.state).copy();
  if (!records) return call.reply(wire::Failure{records.error()});
  const auto rights = registry::AccessControl(call.state).rights_of(call.request.caller);
  std::erase_if(records->rows, [&](const VolumeBackupInfo& row) {
    const bool is_former = registry::is_of_removed_team(call.state.tables(), row.role);
    return !rights.allows(Right::view, is_former ? AccessObject() : object_of_backup(row));
  });
  call.reply(*std::move(records));
}

// A record needs the same permission as the backup itself.
RequestNeeds needs_for(const Context& context, const wire::RecordVolumeBackupsRequest& change) {
  const char* what = "record backups of volumes";
  std::vector<VolumeBackupInfo> rows = change.added;
  rows.insert(rows.end(), change.removed.begin(), change.removed.end());
  const bool is_one_dump =
      !rows.empty() && std::ranges::all_of(rows, [&](const VolumeBackupInfo& row) {
        return row.is_dump && row.service == rows.front().service;
      });
  const ClusterState& state = context.state;
  if (is_one_dump)
    return needs(what, Right::exec, registry::object_of_service(state, rows.front().service));
  const Caller& caller = context.request.caller;
  if (rows.empty() || rows.size() > backup_changes_max ||
      registry::AccessControl(state).allows(caller, Right::agents, {}))
    return needs(what, Right::agents);
  RequestNeeds all{.what = what};
  for (const VolumeBackupInfo& row : rows) {
    std::ranges::copy(registry::needs_to_manage_volume(state, caller, row.name, row.role),
                      std::back_inserter(all.needs));
    if (row.service.empty()) continue;
    AccessObject service = registry::object_of_service(state, row.service);
    if (service.role.empty()) service.role = row.role;
    all.needs.push_back({row.is_dump ? Right::exec : Right::run, std::move(service)});
  }
  return all;
}

void record_volume_backups(const Call& call, const wire::RecordVolumeBackupsRequest& request) {
  if (!call.has_room()) return;
  if (request.added.size() + request.removed.size() > backup_changes_max) {
    return call.fail(Errc::invalid_argument, "a request records at most 2000 backups");
  }
  wire::RecordVolumeBackupsRequest change = request;
  for (VolumeBackupInfo& row : change.added) {
    if (!call.is_valid(problem_of_backup_record(row))) return;
    row.created_at = call.at.wall;
    row.created_by = call.request.who;
    if (row.is_dump || row.role.empty())
      row.role = registry::object_of_service(call.state, row.service).role;
    if (row.role.empty() || (row.role == all_roles && !project_of_name(row.name).empty()))
      row.role = registry::object_in_project(call.state.tables(), row.name).role;
    change.removed.push_back(row);  // A file may have been written again.
  }
  // Outside projects, several roles may have volumes of the same name.
  const auto may_forget = [rights =
                               registry::AccessControl(call.state).rights_of(call.request.caller)](
                              const VolumeBackupInfo& row) {
    return rights.allows(Right::agents, {}) ||
           rights.allows(row.is_dump ? Right::exec : Right::run, object_of_backup(row));
  };
  const auto make = [change, may_forget](const DocumentRecord* known) -> Result<ChangedDocument> {
    auto records = volume_backup_records.read(known).copy();
    if (!records) return records.error();
    for (const VolumeBackupInfo& removed : change.removed) {
      std::erase_if(records->rows, [&](const VolumeBackupInfo& row) {
        return is_same_backup(row, removed) && may_forget(row);
      });
    }
    records->rows.insert(records->rows.begin(), change.added.begin(), change.added.end());
    trim_volume_backups(records->rows);
    if (records->rows.empty()) return ChangedDocument();
    return ChangedDocument{.value = Bytes(encode_volume_backups(*records))};
  };
  call.change_document(
      volume_backups_document,
      change.added.empty() ? "forget a backup" : "record a backup of " + change.added.front().name,
      make);
}

}  // namespace

RequestKind handle_with(Handler<wire::GetVolumeBackups> handler) {
  return handler.performs<get_volume_backups>();
}
RequestKind handle_with(Handler<wire::RecordVolumeBackupsRequest> handler) {
  return handler.needs<needs_for>().performs<record_volume_backups>();
}

}  // namespace cluster::operators
