// The stream by which a volume is copied, in passes (docs/PROTOCOL.md).
//
// The receiver first lists what it has, with a hash for each block. The sender keeps that list up
// to date, so a pass reads only changed files at the sender, and nothing at the receiver. The list
// and each pass are messages of records, followed by an empty message.
#pragma once

#include <sys/stat.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "agentlib/volumes/sync/tree_files.hpp"
#include "api/wire/sync_words.hpp"
#include "base/bytes/byte_codec.hpp"
#include "base/bytes/compression.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

inline constexpr std::uint64_t sync_chunk_size = 1u << 20;      // A multiple of every block size.
inline constexpr std::uint64_t sync_block_size_min = 8u << 10;  // Older senders need this much.
inline constexpr std::uint64_t sync_page_size = 4u << 10;       // The smallest block, and hole.
// With this as the `path` of its key, the receiver asks for sockets, and for `link` to any file.
inline constexpr ByteView sync_specials_word = "specials";

enum class SyncKind : std::uint8_t {
  key = 0,        // Begins the list: `data` is the key of the hashes, and `number` the block size.
  directory = 1,  // `path` is "" for the volume itself, and else like "/base/1".
  file = 2,       // Opens a file of size `number`. With any `data`, its space is allocated.
  hashes = 3,     // The open file's chunk at offset `number`. Other chunks have only zeros.
  data = 4,       // Bytes of the open file at offset `number`.
  symlink = 5,    // `data` is its target.
  link = 6,       // Another name of the file `data`. The list has all other kinds of files so.
  fifo = 7,
  rename = 8,  // The file `data` gets this path.
  remove = 9,
  metadata = 10,  // `data` is from `encode_metadata`. `number` is the access time in ns, or 0.
  socket = 11,
};

struct SyncRecord {
  SyncKind kind = SyncKind::key;
  ByteView path{};
  std::uint64_t number = 0;
  ByteView data{};
};

// Takes the records of a sender.
class SyncSink {
 public:
  virtual ~SyncSink() = default;

  virtual Result<void> add(const SyncRecord&) = 0;
  // Lets the file of this record share the blocks of `file`. False: its data has to be sent.
  virtual Result<bool> clone(const SyncRecord&, int /*file*/) { return false; }
  virtual Result<void> finish() = 0;  // Ends a pass.
};

// Collects records into compressed messages. Errors of `send` are returned.
class SyncWriter final : public SyncSink {
 public:
  using Send = std::function<Result<void>(Bytes)>;
  explicit SyncWriter(Send send);

  Result<void> add(const SyncRecord&) override;
  Result<void> finish() override;  // Sends the rest, and the empty message.

 private:
  Result<void> flush();

  Send send_;
  ByteWriter records_;
  Compressor compressor_;
};

// Passes the records of one message to `take`, which must not keep their views.
Result<void> read_sync_message(ByteView, Decompressor&,
                               const std::function<Result<void>(const SyncRecord&)>& take);
Error damaged_sync_stream();

std::string encode_metadata(const struct stat&, const FileAttributes&);
// Sets owner, permissions and modification time in `info`, and keeps its file type.
Result<FileAttributes> decode_metadata(ByteView, struct stat& info);

}  // namespace cluster::agentlib
