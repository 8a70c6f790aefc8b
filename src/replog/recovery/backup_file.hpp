// The file of a running log's backup. It leaves the disk's last free space alone, and appears only
// when it is complete. One thread at a time, except for `abandon`.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "replog/recovery/backup.hpp"
#include "replog/recovery/stream_file.hpp"

namespace cluster::replog {

class BackupFile final : private SnapshotWriter {
 public:
  BackupFile(std::unique_ptr<StreamFile> file, std::optional<std::uint64_t> free_bytes_min)
      : file_(std::move(file)), free_bytes_min_(free_bytes_min) {}

  // Writes the head, and the snapshot straight from the job.
  Result<void> begin_with_state(const BackupHead&, const SnapshotJob&);
  BackupWriter& parts() { return parts_; }
  Result<void> finish();
  void abandon() { is_abandoned_ = true; }  // Makes the next write fail.

 private:
  Result<void> write(ByteView) override;

  const std::unique_ptr<StreamFile> file_;
  const std::optional<std::uint64_t> free_bytes_min_;
  BackupWriter parts_{*this};
  std::atomic<bool> is_abandoned_ = false;
};

}  // namespace cluster::replog
