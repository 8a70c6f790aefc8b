#include "replog/recovery/backup_file.hpp"

#include "replog/storage/disk_space.hpp"

namespace cluster::replog {
namespace {

// Collects the small writes of a job, each of which would otherwise be a frame.
class BackupStateWriter final : public SnapshotWriter {
 public:
  explicit BackupStateWriter(BackupWriter& out) : out_(out) {}

  Result<void> write(ByteView bytes) override {
    pending_ += bytes;
    return pending_.size() < pending_max ? Result<void>{} : flush();
  }
  Result<void> flush() {
    auto written = out_.put_snapshot(pending_);
    pending_.clear();
    return written;
  }

 private:
  static constexpr std::size_t pending_max = 128u << 10;
  BackupWriter& out_;
  std::string pending_;
};

}  // namespace

Result<void> BackupFile::begin_with_state(const BackupHead& head, const SnapshotJob& job) {
  BackupStateWriter state(parts_);
  auto written = parts_.begin(head);
  if (written) written = job(state);
  if (written) written = state.flush();
  return written ? file_->overwrite_start(parts_.amend_head(head)) : written;
}

Result<void> BackupFile::finish() {
  auto written = parts_.finish();
  return written ? file_->finish() : written;
}

Result<void> BackupFile::write(ByteView bytes) {
  if (is_abandoned_) return Error{Errc::cancelled, "the backup was given up"};
  if (disk_space(file_->draft_path()).spare(free_bytes_min_) >= bytes.size())
    return file_->write(bytes);
  return Error{Errc::disk_full,
               file_->draft_path() +
                   " would take the last free space of its disk (LogOptions::free_bytes_min); "
                   "write the backup to another disk"};
}

}  // namespace cluster::replog
