// Keeps disk space for snapshots. Space that is released on a full disk is taken by another writer
// at once, so the file of an old snapshot becomes a spare, which the next snapshot overwrites. All
// files have blocks allocated beyond their ends, so that the state can grow.
//
// Failures are ignored: a snapshot then needs free space, as it does without a reserve.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace cluster::replog {

class SnapshotReserve {
 public:
  // Each file gets `file_bytes`, or twice the size of the largest snapshot. 0 disables the reserve.
  SnapshotReserve(std::string directory, std::uint64_t file_bytes)
      : directory_(std::move(directory)), file_bytes_(file_bytes) {}

  // Creates missing spares and allocates missing blocks.
  void fill() const;
  // Renames a spare to `path`, with its old content. Returns false if there is none.
  bool take(const std::string& path) const;
  // Keeps the file as a spare, or removes it if there are enough files.
  void give_back(const std::string& path) const;
  // Returns true if so much is free that released blocks can be allocated again.
  bool has_free_space() const;

 private:
  std::string unused_name() const;

  std::string directory_;
  std::uint64_t file_bytes_;
};

}  // namespace cluster::replog
