// Compares the space of a log's entries with its share of the store and with the disk's free space.
// Node thread only.
#pragma once

#include <cstdint>

#include "replog/driver/core_runner.hpp"
#include "replog/storage/snapshot_files.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

enum class SpacePressure : std::uint8_t { none, store_filling, disk_short, store_full };

class EntrySpace {
 public:
  EntrySpace(const CoreRunner& runner, const Store& store, const SnapshotFiles& files)
      : runner_(runner), store_(store), files_(files) {}

  // `snapshot_bytes` is what a compaction would have to write.
  SpacePressure measure(std::uint64_t snapshot_bytes) const;
  // Returns how much space the entries may take that only absent members need.
  std::uint64_t room_for_absent() const;

 private:
  LogSpace of_log() const;

  const CoreRunner& runner_;
  const Store& store_;
  const SnapshotFiles& files_;
};

}  // namespace cluster::replog
