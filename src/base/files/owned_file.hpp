// A file descriptor that is closed with its owner, and the errors of system calls.
#pragma once

#include <unistd.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/result.hpp"

namespace cluster::agentlib {

class OwnedFile {
 public:
  OwnedFile() = default;
  explicit OwnedFile(int file) : file_(file) {}
  OwnedFile(OwnedFile&& other) noexcept : file_(std::exchange(other.file_, -1)) {}
  OwnedFile& operator=(OwnedFile&& other) noexcept {
    std::swap(file_, other.file_);
    return *this;
  }
  ~OwnedFile() { close(); }

  explicit operator bool() const { return file_ >= 0; }
  int get() const { return file_; }
  int release() { return std::exchange(file_, -1); }
  void close() {
    if (file_ >= 0) ::close(std::exchange(file_, -1));
  }

 private:
  int file_ = -1;
};

// Returns "cannot <action>: <what the system says>" for `code`, an errno. A full or failed disk has
// its own error code.
Error system_error(std::string_view action, int code);

Result<void> write_whole(int file, std::string_view data);

// Copies everything from the current position of one file to that of another, by sharing blocks if
// the file system can do so.
Result<void> copy_contents(int from, int to);

}  // namespace cluster::agentlib
