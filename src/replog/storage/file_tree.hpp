// The operations with which the files of a state are copied.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "replog/storage/disk_space.hpp"

namespace cluster::replog {

struct TreeEntry {
  std::string name;  // Relative to the listed directory. That of a directory ends with '/'.
  std::uint64_t size = 0;
  std::string version{};   // Differs if the name gets other contents.
  bool is_shared = false;  // It has other hard links.
};

class FileTree {
 public:
  virtual ~FileTree() = default;

  // Returns everything below the directory, sorted by name.
  virtual Result<std::vector<TreeEntry>> list(const std::string& directory) = 0;
  // Fails unless the file has all these bytes.
  virtual Result<Bytes> read(const std::string& path, std::uint64_t offset, std::size_t size) = 0;
  virtual Result<void> append(const std::string& path, ByteView) = 0;  // Creates a missing file.
  virtual Result<void> make_directories(const std::string& path) = 0;
  virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
  virtual Result<void> flush(const std::string& path) = 0;  // Makes a file or a directory durable.
  virtual Result<void> remove_all(const std::string& path) = 0;
  virtual DiskSpace space(const std::string& path) = 0;
};

FileTree& system_file_tree();

// A `StateFiles` also implements this if its files are simulated.
class FileTreeUser {
 public:
  virtual ~FileTreeUser() = default;
  virtual FileTree& file_tree() = 0;
};

}  // namespace cluster::replog
