// Applies the passes of a `SyncSender` to a directory that nobody else uses. No stream can reach a
// file outside of it, or create a device. All methods block.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "agentlib/volumes/sync/sync_stream.hpp"
#include "agentlib/volumes/sync/tree_walk.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

struct SyncReceiverOptions {
  std::uint64_t block_size_min = sync_block_size_min;
  bool wants_specials = false;  // See `sync_specials_word`.
};

class SyncReceiver {
 public:
  // Is asked before space is allocated. An error ends the work.
  using MayWrite = std::function<Result<void>(std::uint64_t bytes)>;
  // A larger `volume_size` selects larger blocks, which limits the sender's memory.
  SyncReceiver(std::string copy, std::uint64_t volume_size, MayWrite, SyncReceiverOptions = {});

  Result<void> list(SyncWriter&);  // Call it first. It creates the directory if necessary.
  Result<void> apply(ByteView message);
  // These two are for a sender on this machine: see `SyncSink`.
  Result<void> apply_record(const SyncRecord&);
  Result<bool> clone(const SyncRecord&, int file);

 private:
  Result<void> list_entry(WalkedEntry&, SyncWriter&);
  Result<void> list_file(const WalkedEntry&, SyncWriter&);
  Result<void> write_data(off_t offset, ByteView data) const;
  Result<void> open_file(const std::string& path, const SyncRecord&);
  Result<void> set_metadata(const std::string& path, const SyncRecord&) const;
  bool is_inside(const std::string& path) const;
  bool is_file(const std::string& path) const;
  Result<void> outcome(bool is_done, const std::string& path) const;  // Describes errno.

  const std::string copy_;
  const MayWrite may_write_;
  std::string key_;
  const bool wants_specials_;
  std::uint64_t block_size_;
  std::set<std::string> directories_;  // No link is on the way to these.
  std::set<ino_t> listed_links_;
  OwnedFile file_;
  bool is_sparse_ = false;  // Zeros become holes in `file_`.
  bool may_clone_ = true;
  Decompressor decompressor_;
};

}  // namespace cluster::agentlib
