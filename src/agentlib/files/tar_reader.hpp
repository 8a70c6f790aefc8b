// Reads tar archives: ustar, pax and GNU, without sparse files. It trusts nothing in them, but
// does not judge paths: see `unpack`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "cluster/result.hpp"

namespace cluster::agentlib {

enum class TarKind : std::uint8_t {
  file,
  hard_link,
  symbolic_link,
  directory,
  fifo,
  device,
  whiteout,  // A character device 0/0, with which overlayfs hides a file of lower layers.
};

struct TarEntry {
  TarKind kind = TarKind::file;
  std::string path{};
  std::string link{};      // Where a link leads.
  std::uint64_t size = 0;  // The size of a file's contents.
  std::uint32_t mode = 0;  // Permissions, with the set-id and sticky bits.
  std::uint64_t user = 0;
  std::uint64_t group = 0;
  std::int64_t modified = 0;   // In seconds since 1970.
  std::string capabilities{};  // The attribute "security.capability" of a file; empty: none.
  bool is_opaque = false;      // Has the attribute with which overlayfs hides lower directories.
};

// Some tools end an archive right after the contents of its last file. Accept that only if a digest
// shows that nothing was cut off.
enum class TarEnd : std::uint8_t { padded, maybe_unpadded };

class TarReader {
 public:
  // Reads at least one byte; 0: the end.
  using Read = std::function<Result<std::size_t>(char* to, std::size_t size)>;

  explicit TarReader(Read read, TarEnd end = TarEnd::padded) : read_(std::move(read)), end_(end) {}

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
  TarEnd end_;
  std::uint64_t rest_ = 0;     // Unread bytes of the current entry.
  std::uint64_t padding_ = 0;  // Bytes between it and the next block.
};

}  // namespace cluster::agentlib
