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
                                                  {"is_available", &Row::is_available}};
  return table;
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
      {"problem", or_null(&Row::problem), "PROBLEM"}};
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

Listing list_of(const std::vector<VolumeBackupInfo>& backups, WallTime now) {
  return operators::volume_backup_table().list(backups, now);
}

}  // namespace cluster
