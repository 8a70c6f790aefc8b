// Sends what a `SyncReceiver` lacks of a directory. Tasks may change the directory meanwhile, so no
// link in it is followed. Devices are left out. All methods block.
#pragma once

#include <cstdint>
#include <ctime>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/volumes/sync/sync_stream.hpp"
#include "agentlib/volumes/sync/tree_walk.hpp"

namespace cluster::agentlib {

class SyncSender {
 public:
  // `check` is called often, and an error ends the pass. `out` must outlive this object.
  SyncSender(std::string source, SyncSink& out, std::function<Result<void>()> check);

  void use_portable_owners() { has_portable_owners_ = true; }  // For a receiver on another agent.

  Result<void> learn(ByteView message);  // Call it for each message of the receiver's list.
  // The source must not change during the last pass. After a failure, this object is useless.
  Result<void> pass(bool is_last);

  // These count the latest pass.
  std::uint64_t read_bytes() const { return read_bytes_; }
  std::uint64_t changed_bytes() const { return changed_bytes_; }
  // Says what the passes have left out, with an example of each: "devices (/dev/null)".
  std::string losses() const;

 private:
  using Inode = std::pair<dev_t, ino_t>;
  // The receiver has this at a path.
  struct Entry {
    SyncKind kind = SyncKind::link;
    std::uint64_t pass = 0;  // The latest one that has found it in the source.
    Inode inode{};
    std::uint64_t version = 0;              // See `FileStamp`.
    std::map<off_t, std::string> hashes{};  // By the offsets of chunks.
    bool is_clone = false;                  // Its blocks are unknown.
    // Only directories keep these, for the last pass.
    std::string metadata{};
    std::uint64_t accessed = 0;
  };
  struct Chunk {
    off_t offset = 0;
    std::size_t size = 0;
    std::string* hashes = nullptr;
    std::vector<std::pair<std::size_t, std::string>> changes{};  // By their offsets in the chunk.
    Result<void> result{};
  };

  void choose_own_id(int root);
  std::string metadata_of(struct stat info, FileAttributes) const;
  Result<void> send_entry(WalkedEntry&);
  Result<void> send_directory(const WalkedEntry&);
  Result<void> send_special(const WalkedEntry&);
  // Returns the name under which this pass has sent the file already, or null.
  const std::string* find_first_name(const struct stat& info) const;
  Result<void> replace(const SyncRecord&);
  Result<void> send_file(int file, const struct stat& info, const std::string& path);
  Result<void> follow_rename(const Inode&, const std::string& path);
  Result<void> send_contents(int file, const SyncRecord&, Entry&);
  Result<void> send_blocks(int file, off_t size, Entry&);
  // Compares `chunks` while it sends the changes of `earlier` ones.
  Result<void> compare_and_send(int file, std::span<Chunk> chunks, std::span<const Chunk> earlier);
  Result<void> send_chunks(std::span<const Chunk>);
  Result<void> compare(int file, Chunk&, std::string& buffer) const;
  Result<void> remove(const std::string& path);
  // A file that has just been removed or replaced is left to the next pass.
  Result<void> on_unreadable(const std::string& path) const;

  const std::string source_;
  SyncSink& out_;
  const std::function<Result<void>()> check_;
  std::string key_;
  std::size_t block_size_ = 0;
  bool sends_specials_ = false;
  bool has_portable_owners_ = false;
  std::uint32_t own_id_ = 0;  // It replaces the ids of a rootless agent; 0: they stay.
  std::map<std::string, Entry> entries_;
  std::map<Inode, std::string> paths_;         // The latest path of each file.
  std::vector<std::string> buffers_;           // Each thread has one.
  std::map<std::string, std::string> losses_;  // The first path for each kind.
  std::string listed_file_;
  std::uint64_t pass_ = 0;
  bool is_last_ = false;
  std::time_t horizon_ = 0;
  std::uint64_t read_bytes_ = 0;
  std::uint64_t changed_bytes_ = 0;
};

}  // namespace cluster::agentlib
