// Carries a copy's chunks between the node thread and the thread of a snapshot job or of `restore`.
// Threads: any.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "cluster/state_machine.hpp"
#include "replog/protocol/copy_messages.hpp"

namespace cluster::replog {

class ChunkPipe {
 public:
  // `on_change` is called after each `push` and `pop`, on their threads.
  ChunkPipe(std::size_t chunks_max, std::function<void()> on_change)
      : chunks_max_(chunks_max), on_change_(std::move(on_change)) {}

  Result<void> push(CopyChunk);  // Waits for room.
  Result<CopyChunk> pop();       // Waits for a chunk.
  std::optional<CopyChunk> try_pop();
  std::size_t size() const;
  // Makes `push` and `note_work` fail from now on, and `pop` once the pipe is empty.
  void close(Error why);

  // The writer reports progress that yields no chunk.
  Result<void> note_work();
  std::uint64_t work() const { return work_; }

 private:
  const std::size_t chunks_max_;
  const std::function<void()> on_change_;
  std::atomic<std::uint64_t> work_ = 0;
  mutable std::mutex mutex_;  // Guards the rest.
  std::condition_variable changed_;
  std::deque<CopyChunk> chunks_;
  std::optional<Error> closed_;
};

// Cuts bytes into numbered chunks with checksums.
class ChunkWriter final : public SnapshotWriter {
 public:
  ChunkWriter(ChunkPipe& pipe, std::size_t chunk_bytes) : pipe_(pipe), chunk_bytes_(chunk_bytes) {}

  Result<void> write(ByteView) override;
  Result<void> write_chunk(Bytes);  // Follows the bytes so far. An empty one ends the copy.
  Result<void> note_work() { return pipe_.note_work(); }
  std::size_t chunk_bytes() const { return chunk_bytes_; }

 private:
  Result<void> push(Bytes);

  ChunkPipe& pipe_;
  const std::size_t chunk_bytes_;
  std::string pending_;
  std::uint64_t index_ = 0;
  std::uint32_t checksum_ = 0;
};

// Continues `checksum` over the chunk. Fails with `corrupt` unless that gives the chunk's.
Result<void> verify_chunk(const CopyChunk&, std::uint32_t& checksum);

// Like the reader of a file, it returns fewer bytes than asked only at the end.
class ChunkReader final : public SnapshotReader {
 public:
  // `admit` sees each chunk first, and may break the stream.
  ChunkReader(ChunkPipe& pipe, std::function<Result<void>(const CopyChunk&)> admit)
      : pipe_(pipe), admit_(std::move(admit)) {}

  Result<Bytes> read(std::size_t bytes_max) override;
  const Result<void>& status() const { return status_; }

 private:
  ChunkPipe& pipe_;
  const std::function<Result<void>(const CopyChunk&)> admit_;
  Bytes ahead_;
  bool has_ended_ = false;
  Result<void> status_;
};

}  // namespace cluster::replog
