// Reads the tar archives of `docker cp`: ustar, pax and GNU, without sparse files and extended
// attributes. The supervisor is static and runs this among a task's files, where it must not load a
// library. All other archives are for `TarReader`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "agentlib/files/tar_entry.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

class PlainTarReader {
 public:
  // Reads at least one byte; 0: the end.
  using Read = std::function<Result<std::size_t>(char* to, std::size_t size)>;

  explicit PlainTarReader(Read read) : read_(std::move(read)) {}

  // Goes to the next entry; none: the archive is at its end.
  Result<std::optional<TarEntry>> next();
  // Reads the contents of the current entry; 0: its end.
  Result<std::size_t> read(char* to, std::size_t size);

 private:
  struct Extension;  // Holds extra records about the next entry.

  Result<std::size_t> fill(char* to, std::size_t size);
  Result<void> skip_rest();
  Result<std::string> read_record(std::uint64_t size);

  Read read_;
  std::uint64_t rest_ = 0;     // Unread bytes of the current entry.
  std::uint64_t padding_ = 0;  // Bytes between it and the next block.
};

}  // namespace cluster::agentlib
