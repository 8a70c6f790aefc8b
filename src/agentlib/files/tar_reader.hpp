// Reads uncompressed tar archives with libarchive: ustar, pax and GNU, with sparse files. Names are
// bytes, whatever the locale. It does not judge paths: see `unpack`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "agentlib/files/tar_entry.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// Some tools end an archive right after the contents of its last file. Accept that only if a digest
// shows that nothing was cut off.
enum class TarEnd : std::uint8_t { padded, maybe_unpadded };

// Its methods fail with the error of `Read`, with `corrupt`, or without libarchive with
// `unsupported`. It may read beyond the end of the archive.
class TarReader {
 public:
  // Reads at least one byte; 0: the end.
  using Read = std::function<Result<std::size_t>(char* to, std::size_t size)>;

  explicit TarReader(Read read, TarEnd end = TarEnd::padded);
  ~TarReader();

  // Goes to the next entry; none: the archive is at its end.
  Result<std::optional<TarEntry>> next();
  // Reads the contents of the current entry, with zeros for holes; 0: its end.
  Result<std::size_t> read(char* to, std::size_t size);
  // Skips the hole that `read` would continue with, and returns its size; 0: there is none.
  Result<std::uint64_t> skip_hole();

 private:
  class Parser;
  std::unique_ptr<Parser> parser_;
};

}  // namespace cluster::agentlib
