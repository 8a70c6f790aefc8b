// The table of persistent volumes (cluster/client/listings.hpp).
#include <fmt/format.h>

#include <algorithm>

#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

// "39M of 10G"
std::string volume_fill_text(const VolumeInfo& row) {
  if (!row.driver.empty() && row.bytes == 0)
    return row.bytes_max == 0 ? "-" : bytes_text(static_cast<double>(row.bytes_max));
  const std::string used = bytes_text(static_cast<double>(row.bytes));
  return row.bytes_max == 0 ? used : used + " of " + bytes_text(static_cast<double>(row.bytes_max));
}

std::vector<Cell> volume_cells(const VolumeInfo& volume, WallTime now) {
  const auto text = [](const std::string& value) {
    return value.empty() ? Cell::none() : Cell(value);
  };
  const auto reported = [&](const Cell& cell) {
    return volume.state == VolumeState::no_answer ? Cell::none() : cell;
  };
  std::string state(word_of(volume.state));
  std::ranges::replace(state, '_', ' ');
  const Duration age = std::max(now, volume.used_at) - volume.used_at;
  return {
      volume.name,
      text(volume.service),
      volume.instance ? Cell::number(*volume.instance) : Cell::none(),
      volume.agent,
      reported(volume.hostname),
      reported(Cell::number(static_cast<std::int64_t>(volume.bytes), volume_fill_text(volume))),
      volume.bytes_max == 0 ? Cell::none()
                            : Cell::number(static_cast<std::int64_t>(volume.bytes_max)),
      reported(Cell(utc_text(volume.used_at), volume.tasks > 0 ? "now" : age_text(age) + " ago")),
      reported(Cell::number(volume.tasks)),
      state,
      text(volume.driver),
      text(volume.id),
      text(volume.problem),
      text(volume.role),
      reported(Cell::number(static_cast<std::int64_t>(volume.generation))),
      reported(Cell::truth(volume.is_stale)),
      text(volume.snapshot_of)};
}

}  // namespace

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
  Listing list({{"name", "VOLUME"},
                {"service", "SERVICE"},
                {"instance", "INSTANCE"},
                {"agent", "AGENT"},
                {"hostname", "HOST"},
                {"bytes", "SIZE"},
                {"bytes_max", ""},
                {"used_at", "LAST USE"},
                {"tasks", ""},
                {"state", "STATE"},
                {"driver", ""},
                {"id", ""},
                {"problem", ""},
                {"role", ""},
                {"generation", ""},
                {"stale", ""},
                {"snapshot_of", ""}});
  for (const VolumeInfo& volume : volumes) list.add(volume_cells(volume, now));
  return list;
}

Listing list_of(const std::vector<VolumeBackupInfo>& backups, WallTime now) {
  Listing list({{"name", "NAME"},
                {"service", ""},
                {"created_at", "AGE"},
                {"size", "SIZE"},
                {"machine", "MACHINE"},
                {"place", "LOCATION"},
                {"is_dump", ""},
                {"created_by", ""},
                {"role", ""}});
  for (const VolumeBackupInfo& backup : backups) {
    list.add({backup.name, backup.service,
              Cell(utc_text(backup.created_at),
                   age_text(std::max(now, backup.created_at) - backup.created_at)),
              Cell::number(static_cast<std::int64_t>(backup.size),
                           bytes_text(static_cast<double>(backup.size))),
              backup.machine, backup.place, Cell::truth(backup.is_dump), backup.created_by,
              backup.role});
  }
  return list;
}

}  // namespace cluster
