// The table of persistent volumes (cluster/client/listings.hpp).
#include <fmt/format.h>

#include <algorithm>

#include "api/lists/tables.hpp"
#include "base/task/backup_policy.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {
namespace {

// "39M of 10G"
std::string volume_fill_text(const VolumeInfo& row) {
  if (!row.driver.empty() && row.bytes == 0)
    return row.bytes_max == 0 ? "-" : bytes_text(static_cast<double>(row.bytes_max));
  const std::string used = bytes_text(static_cast<double>(row.bytes));
  return row.bytes_max == 0 ? used : used + " of " + bytes_text(static_cast<double>(row.bytes_max));
}

std::string shown_volume_state(const VolumeInfo& volume) {
  std::string state(word_of(volume.state));
  std::ranges::replace(state, '_', ' ');
  return state;
}

WithText<WallTime> shown_last_use(const VolumeInfo& volume, WallTime now) {
  return {volume.used_at, volume.tasks > 0 ? "now" : with_age(volume.used_at, now).text + " ago"};
}

std::optional<WithText<WallTime>> shown_backup_age(WallTime at, WallTime now) {
  if (at == WallTime()) return std::nullopt;
  return with_age(at, now);
}

const FieldTable<VolumeInfo>& volume_table() {
  using Row = VolumeInfo;
  const OnlyIf reported([](const Row& row) { return row.state != VolumeState::no_answer; });
  static const auto& table = *new FieldTable<Row>{
      {"name", &Row::name, "VOLUME"},
      {"service", or_null(&Row::service), "SERVICE"},
      {"instance", &Row::instance, "INSTANCE"},
      {"agent", &Row::agent, "AGENT"},
      {"hostname", &Row::hostname, "HOST", reported},
      {"bytes", [](const Row& row) { return with_text(row.bytes, volume_fill_text(row)); }, "SIZE",
       reported},
      {"bytes_max", or_null(&Row::bytes_max)},
      {"used_at", shown_last_use, "LAST USE", reported},
      {"tasks", &Row::tasks, reported},
      {"state", shown_volume_state, "STATE"},
      {"backed_up_at",
       [](const Row& row, WallTime now) { return shown_backup_age(row.backed_up_at, now); },
       HeadingIfAny("BACKUP AGE", [](const Row& row) { return row.backed_up_at != WallTime(); })},
      {"driver", or_null(&Row::driver)},
      {"id", or_null(&Row::id)},
      {"problem", or_null(&Row::problem)},
      {"role", or_null(&Row::role)},
      {"generation", &Row::generation, reported},
      {"stale", &Row::is_stale, reported},
      {"snapshot_of", or_null(&Row::snapshot_of)}};
  return table;
}

const FieldTable<VolumeBackupInfo>& volume_backup_table() {
  using Row = VolumeBackupInfo;
  static const auto& table =
      *new FieldTable<Row>{{"name", &Row::name, "NAME"},
                           {"service", &Row::service},
                           {"created_at", age_of(&Row::created_at), "AGE"},
                           {"size",
                            [](const Row& row) {
                              return with_text(row.size, bytes_text(static_cast<double>(row.size)));
                            },
                            "SIZE"},
                           {"machine", &Row::machine, "MACHINE"},
                           {"place", &Row::place, "LOCATION"},
                           {"is_dump", &Row::is_dump},
                           {"created_by", &Row::created_by},
                           {"role", &Row::role}};
  return table;
}

const FieldTable<VolumeRecoveryPoint>& recovery_point_table() {
  using Row = VolumeRecoveryPoint;
  static const auto& table = *new FieldTable<Row>{{"taken_at", &Row::taken_at},
                                                  {"place", &Row::place},
                                                  {"bytes", &Row::bytes},
                                                  {"sent_bytes", &Row::sent_bytes},
                                                  {"is_available", &Row::is_available},
                                                  {"state", &Row::state},
                                                  {"checksum", or_null(&Row::checksum)},
                                                  {"hostname", or_null(&Row::hostname)},
                                                  {"is_holder_away", &Row::is_holder_away},
                                                  {"is_holder_gone", &Row::is_holder_gone},
                                                  {"is_bypassed", &Row::is_bypassed}};
  return table;
}

WithText<std::uint64_t> shown_backup_bytes(std::uint64_t bytes) {
  return with_text(bytes, bytes_text(static_cast<double>(bytes)));
}

const FieldTable<VolumeBackupSpace>& backup_space_table() {
  using Row = VolumeBackupSpace;
  static const auto& table = *new FieldTable<Row>{
      {"agent", &Row::agent, "AGENT"},
      {"hostname", &Row::hostname, "HOST"},
      {"bytes", [](const Row& row) { return shown_backup_bytes(row.bytes); }, "BACKUPS"},
      {"free_bytes",
       [](const Row& row) {
         return row.free_bytes ? std::optional(shown_backup_bytes(*row.free_bytes)) : std::nullopt;
       },
       "FREE"}};
  return table;
}

const FieldTable<VolumeBackupLeftover>& backup_leftover_table() {
  using Row = VolumeBackupLeftover;
  static const auto& table = *new FieldTable<Row>{
      {"place", &Row::place}, {"bytes", &Row::bytes}, {"is_refused", &Row::is_refused}};
  return table;
}

const FieldTable<ReturnedVolumeCopy>& returned_copy_table() {
  using Row = ReturnedVolumeCopy;
  static const auto& table =
      *new FieldTable<Row>{{"agent", &Row::agent}, {"backed_up_at", &Row::backed_up_at}};
  return table;
}

WithText<std::uint64_t> shown_backup_space(const VolumeProtection& row) {
  std::uint64_t bytes = 0;
  for (const VolumeBackupSpace& one : row.space) bytes += one.bytes;
  return shown_backup_bytes(bytes);
}

std::optional<std::string> shown_backup_note(const VolumeProtection& row) {
  std::string text;
  const auto add = [&](const std::string& part) { text += (text.empty() ? "" : "; ") + part; };
  if (row.missing_at != WallTime())
    add("the backup of " + utc_text(row.missing_at) + " is missing");
  if (!row.points.empty() && row.points.front().is_holder_away)
    add("the newest is on " + row.points.front().hostname + ", which is not connected");
  if (const auto count =
          std::ranges::count(row.points, VolumeBackupState::damaged, &VolumeRecoveryPoint::state);
      count > 0)
    add(fmt::format("{} damaged", count));
  if (!row.limited_role.empty()) add("thinned for the disk limit of role " + row.limited_role);
  if (row.lacks_restore_room) add("no other agent has room to restore it");
  if (!row.leftovers.empty())
    add(fmt::format("{} could not be deleted: {}", row.leftovers.size(), row.leftover_problem));
  return text.empty() ? std::nullopt : std::optional(text);
}

const FieldTable<VolumeProtection>& volume_protection_table() {
  using Row = VolumeProtection;
  static const auto& table = *new FieldTable<Row>{
      {"name", &Row::name, "VOLUME"},
      {"id", &Row::id, "ID"},
      {"agent", or_null(&Row::agent), "AGENT"},
      {"service", or_null(&Row::service)},
      {"instance", &Row::instance},
      {"policy", [](const Row& row) { return backup_policy_text(row.policy); }, "POLICY"},
      {"count", [](const Row& row) { return row.points.size(); }, "BACKUPS"},
      {"backed_up_at",
       [](const Row& row, WallTime now) { return shown_backup_age(row.backed_up_at, now); }, "AGE"},
      {"points", &Row::points, recovery_point_table()},
      {"disk_bytes", shown_backup_space, "SPACE"},
      {"space", &Row::space, backup_space_table()},
      {"problem", or_null(&Row::problem), "PROBLEM"},
      {"note", shown_backup_note,
       HeadingIfAny("NOTE", [](const Row& row) { return shown_backup_note(row).has_value(); })},
      {"obstacle", &Row::obstacle},
      {"full_agent", or_null(&Row::full_agent)},
      {"limited_role", or_null(&Row::limited_role)},
      {"missing_at",
       [](const Row& row, WallTime now) { return shown_backup_age(row.missing_at, now); }},
      {"lacks_restore_room", &Row::lacks_restore_room},
      {"leftovers", &Row::leftovers, backup_leftover_table()},
      {"returned", &Row::returned, returned_copy_table()},
      {"needed_by", or_null(&Row::needed_by)}};
  return table;
}

}  // namespace

}  // namespace cluster::operators

namespace cluster {

std::string bytes_text(double bytes) {
  constexpr const char* units = " KMGTP";
  int unit = 0;
  while (bytes >= 1000 && unit < 5) {
    bytes /= 1024;
    ++unit;
  }
  const std::string number = fmt::format("{:.{}f}", bytes, unit > 0 && bytes < 9.95 ? 1 : 0);
  return unit == 0 ? number : number + units[unit];
}

Listing list_of(const std::vector<VolumeInfo>& volumes, WallTime now) {
  return operators::volume_table().list(volumes, now);
}

Listing list_of(const std::vector<VolumeProtection>& volumes, WallTime now) {
  return operators::volume_protection_table().list(volumes, now);
}

Listing list_of(const std::vector<VolumeBackupSpace>& agents) {
  return operators::backup_space_table().list(agents, WallTime());
}

Listing list_of(const std::vector<VolumeBackupInfo>& backups, WallTime now) {
  return operators::volume_backup_table().list(backups, now);
}

}  // namespace cluster
