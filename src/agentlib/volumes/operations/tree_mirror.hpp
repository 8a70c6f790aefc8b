// Keeps the copy of a directory up to date, for snapshots. It uses reflinks where the file system
// has them. Elsewhere it reads only changed files, and writes only their changed blocks.
//
// Tasks may change the source meanwhile, so no link in it is followed. Nobody else may have access
// to the copy. Devices, sockets, and the setuid and setgid bits of programs are left out.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <ctime>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "cluster/result.hpp"

namespace cluster::agentlib {

class TreeMirror {
 public:
  // Is called for each file and each megabyte, with the space that is about to be allocated. An
  // error ends the pass.
  using Progress = std::function<Result<void>(std::uint64_t bytes)>;

  TreeMirror(std::string source, std::string copy);

  // Makes a pass while the source may change.
  Result<void> update(const Progress&);
  // Makes the last pass. The source must not change meanwhile.
  Result<void> finish(const Progress&);
  std::uint64_t bytes_written() const { return bytes_written_; }  // In the latest pass.

 private:
  using Inode = std::pair<dev_t, ino_t>;
  struct Copied {
    Inode source{};
    std::uint64_t version = 0;  // See `FileStamp`.
  };

  Result<void> pass(const Progress&);
  Result<void> copy_directory(int directory, const std::string& to, int depth);
  Result<void> copy_entry(int directory, const std::string& name, const std::string& to, int depth);
  Result<void> copy_file(int from, const struct stat& info, const std::string& to);
  Result<void> copy_blocks(int from, int to, off_t size);
  // A file that has just been removed or replaced is left to the next pass.
  Result<void> on_unreadable(const std::string& to) const;
  Error failure(const std::string& to) const;  // Describes errno.

  const std::string source_;
  const std::string copy_;
  std::map<std::string, Copied> copied_;  // By the path of the copy.
  std::map<Inode, std::string> links_;    // The first names of hard links in this pass.
  Progress progress_;
  std::time_t horizon_ = 0;
  bool is_last_ = false;
  std::uint64_t bytes_written_ = 0;
};

}  // namespace cluster::agentlib
