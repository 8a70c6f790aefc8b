// Applies the passes of a `SyncSender` to a directory that nobody else uses. No stream can reach a
// file outside of it, or create a device or a setuid program. All methods block.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "agentlib/volumes/sync/sync_stream.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

class SyncReceiver {
 public:
  // Is asked before space is allocated. An error ends the work.
  using MayWrite = std::function<Result<void>(std::uint64_t bytes)>;
  // A larger `volume_size` selects larger blocks, which limits the sender's memory.
  SyncReceiver(std::string copy, std::uint64_t volume_size, MayWrite);

  Result<void> list(SyncWriter&);  // Call it first. It creates the directory if necessary.
  Result<void> apply(ByteView message);

 private:
  Result<void> list_directory(const std::string& path, SyncWriter&);
  Result<void> list_file(const std::string& path, off_t size, SyncWriter&);
  Result<void> apply_record(const SyncRecord&);
  Result<void> open_file(const std::string& path, const SyncRecord&);
  Result<void> set_metadata(const std::string& path, ByteView encoded) const;
  bool is_inside(const std::string& path) const;
  bool is_file(const std::string& path) const;
  Result<void> outcome(bool is_done, const std::string& path) const;  // Describes errno.

  const std::string copy_;
  const MayWrite may_write_;
  std::string key_;
  std::uint64_t block_size_ = sync_block_size_min;
  std::set<std::string> directories_;  // No link is on the way to these.
  std::set<ino_t> listed_links_;
  OwnedFile file_;
  Decompressor decompressor_;
};

}  // namespace cluster::agentlib
