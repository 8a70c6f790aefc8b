#include "replog/state/entry_space.hpp"

#include <algorithm>

namespace cluster::replog {
namespace {

// A journal takes and frees space in segments of this size.
std::uint64_t journal_step_bytes(const LogOptions& options) {
  return std::min<std::uint64_t>(16u << 20, options.store_bytes_max / 8);
}

}  // namespace

SpacePressure EntrySpace::measure(std::uint64_t snapshot_bytes) const {
  const LogOptions& options = runner_.options();
  const bool is_manual = options.snapshots.after_bytes == 0 && options.snapshots.after_entries == 0;
  if (is_manual && !runner_.log_id()) return SpacePressure::none;
  const DiskSpace disk = files_.space();
  const std::uint64_t step = journal_step_bytes(options);
  const bool is_short = disk.spare(options.free_bytes_min) < 2 * step;
  // Other files may have filled the disk, so the log always gets enough to work with.
  const std::uint64_t working_room = std::max({step, options.reserved_bytes, disk.free / 4});
  store_.advise_room(disk.spare(options.free_bytes_min));

  const LogSpace space = of_log();
  if (space.share != 0 && space.held >= space.share) return SpacePressure::store_full;
  if (is_short && space.held >= std::max(working_room, snapshot_bytes)) {
    return SpacePressure::disk_short;
  }
  const bool is_filling = space.share != 0 && space.held > space.share - space.share / 5;
  return is_filling ? SpacePressure::store_filling : SpacePressure::none;
}

// The other half of the disk's room is for new entries, and for the state, which grows with them.
std::uint64_t EntrySpace::room_for_absent() const {
  const LogSpace space = of_log();
  const std::uint64_t spare = files_.space().spare(runner_.options().free_bytes_min);
  const std::uint64_t on_disk = spare == 0 ? 0 : (space.held + spare) / 2;
  return space.share == 0 ? on_disk : std::min(on_disk, space.share / 5 * 2);
}

LogSpace EntrySpace::of_log() const {
  const Core& core = runner_.core();
  return store_.log_space(core.kept_from(), std::max(core.kept_from(), core.acceptor().end()));
}

}  // namespace cluster::replog
