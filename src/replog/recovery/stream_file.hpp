// Reads and writes streams of bytes in files.
#pragma once

#include <fstream>
#include <ios>
#include <memory>
#include <string>

#include "cluster/state_machine.hpp"

namespace cluster::replog {

// A file that is created completely or not at all. It is written under a temporary name and renamed
// by `finish` once it is durable. Without `finish`, the destructor removes it.
class StreamFile final : public SnapshotWriter {
 public:
  // Fails with `already_exists` if the path exists.
  static Result<std::unique_ptr<StreamFile>> create(const std::string& path);
  StreamFile(std::string path, int fd);
  StreamFile(const StreamFile&) = delete;
  StreamFile& operator=(const StreamFile&) = delete;
  ~StreamFile() override;

  Result<void> write(ByteView) override;
  Result<void> overwrite_start(ByteView);
  Result<void> finish();
  std::uint64_t size() const { return size_; }
  const std::string& draft_path() const { return writing_; }

 private:
  std::string path_;
  std::string writing_;
  int fd_;
  std::uint64_t size_ = 0;
};

class StreamFileReader final : public SnapshotReader {
 public:
  static Result<std::unique_ptr<StreamFileReader>> open(const std::string& path);
  explicit StreamFileReader(const std::string& path) : path_(path), file_(path, std::ios::binary) {}
  Result<Bytes> read(std::size_t bytes_max) override;

 private:
  std::string path_;
  std::ifstream file_;
};

}  // namespace cluster::replog
