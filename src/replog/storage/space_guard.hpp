// Keeps a snapshot or a copy from taking the last free space of its disk.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "replog/storage/snapshot_files.hpp"

namespace cluster::replog {

Error no_room_error(std::uint64_t needed, std::uint64_t spare);

class SpaceGuard {
 public:
  // `spare` returns the bytes that may be taken now. `allocated` bytes need no free space.
  explicit SpaceGuard(std::function<std::uint64_t()> spare, std::uint64_t allocated = 0)
      : spare_(std::move(spare)), allowed_(allocated) {}

  Result<void> take(std::uint64_t bytes);  // Must precede the write. Fails with `disk_full`.

 private:
  std::function<std::uint64_t()> spare_;
  std::uint64_t allowed_;  // May be written before the disk is asked again.
};

struct SnapshotRoom {
  std::optional<std::uint64_t> free_min{};  // `LogOptions::free_bytes_min`.
  // Only a snapshot can shorten this log, so refusing it would fill the disk. The default of
  // `free_min` is then at most half of what is free.
  bool compacts = false;
};

// Like `SnapshotFiles::create`. `expected_bytes` must fit from the start.
Result<std::unique_ptr<SnapshotSink>> create_within(SnapshotFiles&, SnapshotRoom,
                                                    const SnapshotOffered&,
                                                    std::uint64_t expected_bytes);

}  // namespace cluster::replog
