// Turns the chunks of one copy into the replica's state. Files are assembled and adopted. A stream
// is staged as a snapshot file, or goes straight into `restore` if there is no room. Node thread
// only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "replog/copy/copy_context.hpp"

namespace cluster::replog {

// A receiver keeps this between its attempts.
struct CopyHistory {
  bool cannot_stage = false;
  bool restore_lacked_room = false;
  std::uint64_t received_bytes = 0;
  std::uint64_t reused_bytes = 0;
};

class CopyInstaller {
 public:
  // Calls `on_change` when one of the questions below may have a new answer. The object must live
  // until it has a result, or until the applier has stopped.
  CopyInstaller(const CopyContext&, CopyHistory&, std::function<void()> on_change);
  ~CopyInstaller() { stop(); }
  CopyInstaller(const CopyInstaller&) = delete;
  CopyInstaller& operator=(const CopyInstaller&) = delete;

  void start();
  void take(CopyChunk);  // In order. Data may follow once the head is consumed.
  void abort(const Error&);
  void stop();

  const std::optional<Bytes>& held_files() const { return held_files_; }  // None: not known yet.
  std::uint64_t work() const { return pipe_->work(); }
  std::uint64_t consumed() const;  // Counts the chunks that need no memory any more.
  bool wants_chunks() const { return !outcome_ && !has_all_; }
  bool is_replacing() const { return is_replacing_; }  // There is no way back to the old state.
  const Result<void>* result() const { return is_over_ ? &*outcome_ : nullptr; }

 private:
  enum class Way : std::uint8_t { files, staged, direct };
  // Belongs to the background queue.
  struct Written {
    std::uint32_t checksum = 0;
    std::uint64_t bytes = 0;
    Result<void> status;
    std::unique_ptr<SnapshotSink> sink;
  };

  // Wraps the continuation of other work, so that the installer does not end before it.
  template <class F>
  auto awaited(F next) {
    pending_ += 1;
    return [this, next = std::move(next)](const auto&... results) mutable {
      next(results...);
      pending_ -= 1;
      settle();
    };
  }

  void survey();
  void on_head(const CopyChunk&);
  void begin_files(const CopyHead&);
  void begin_stream(std::uint64_t estimated_bytes);
  void write(CopyChunk);
  void finish_files();
  void finish_staged();
  void end(Result<void>);
  void settle();

  // The steps that change the state (state_replacement.cpp).
  void replace(std::function<void()> how);
  void discard(const std::function<void(bool)>& next);
  void adopt();
  void restore_directly();
  void on_replaced();
  void move_log();

  const CopyContext& context_;
  CoreRunner& runner_;
  StateThreads& threads_;
  CopyHistory& history_;
  const std::function<void()> on_change_;
  runtime::Lifeline lifeline_;
  const std::shared_ptr<ChunkPipe> pipe_;  // Feeds `restore`. Closing it ends all background work.
  const std::shared_ptr<Written> written_ = std::make_shared<Written>();

  std::optional<Bytes> held_files_;
  std::uint64_t own_bytes_ = 0;  // The old state's estimate.
  SnapshotOffered about_;
  Way way_ = Way::staged;
  std::uint64_t consumed_ = 0;
  bool has_all_ = false;
  bool is_replacing_ = false;
  bool is_restore_deferred_ = false;  // This host has no thread that could wait for chunks.
  int pending_ = 0;
  std::optional<Result<void>> outcome_;
  bool is_cleaning_ = false;
  bool is_over_ = false;
};

}  // namespace cluster::replog
