// Simulated files with hard links, on the disk of a member's snapshots.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "replog/storage/file_tree.hpp"
#include "sim/snapshot_machine.hpp"

namespace cluster::sim {

class MemoryTree final : public replog::FileTree {
 public:
  void mount_on(SnapshotDisk&);
  void link(const std::string& from, const std::string& to) { files_[to] = files_.at(from); }
  void lose_power();  // Damages each file that was not flushed.
  std::uint64_t used_bytes() const;

  Result<std::vector<replog::TreeEntry>> list(const std::string& directory) override;
  Result<Bytes> read(const std::string& path, std::uint64_t offset, std::size_t size) override;
  Result<void> append(const std::string& path, ByteView) override;
  Result<void> make_directories(const std::string& path) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> flush(const std::string& path) override;
  Result<void> remove_all(const std::string& path) override;
  replog::DiskSpace space(const std::string&) override { return disk_->space(); }

  std::uint64_t foreign_bytes = 0;  // Other programs take them.
  std::uint64_t read_bytes = 0;
  std::uint64_t free_min = UINT64_MAX;  // The least that a write has left free.

 private:
  struct File {
    std::string bytes;
    std::uint64_t version = 0;
    bool is_flushed = true;
  };

  SnapshotDisk* disk_ = nullptr;
  std::map<std::string, std::shared_ptr<File>> files_;  // A directory's name ends with '/'.
  std::uint64_t writes_ = 0;
};

}  // namespace cluster::sim
