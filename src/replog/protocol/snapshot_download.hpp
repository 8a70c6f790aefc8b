// The snapshot that this member fetches from another one, piece by piece, until it is durable.
// Pure: the driver writes the pieces.
#pragma once

#include <cstdint>
#include <optional>

#include "replog/protocol/core/effects.hpp"

namespace cluster::replog {

class SnapshotDownload {
 public:
  explicit SnapshotDownload(Duration retry_after) : retry_after_(retry_after) {}

  bool is_under_way() const { return now_.has_value(); }
  // Returns whether every piece was received. They are durable when the driver says so.
  bool is_whole() const { return now_ && now_->is_whole; }
  bool is_progressing(Time now, Duration silence_max) const {
    return now_ && (now_->is_whole || now - now_->heard_at < silence_max);
  }
  const SnapshotOffered& offered() const { return now_->offered; }
  // Returns whether a download may begin. One that is under way continues as long as its sender
  // answers, because a newer snapshot would start from the beginning. `silence_max`: how long a
  // sender may be silent before another one replaces it.
  bool may_begin(Time now, NodeId sender, Duration silence_max) const;
  void begin(Time now, NodeId sender, const SnapshotOffered&, Effects&);

  // Returns false if the sender does not have the snapshot any more, which ends the download.
  bool on(Time now, NodeId from, const SnapshotChunk&, Effects&);
  // A piece of snapshot `id` was written. Requests the next one.
  void on_written(Time now, std::uint64_t id, Effects&);
  // Snapshot `id` is durable, or turned out to be damaged.
  void end(std::uint64_t id);

  void excuse(Time now) {
    if (now_) now_->heard_at = now;
  }
  void on_slow_message(Time now, NodeId from) {
    if (now_ && now_->sender == from) excuse(now);
  }
  void abandon() { now_.reset(); }

  // Requests the next piece.
  void request(Time now, Effects&);
  Time deadline() const { return now_ ? now_->request_again_at : time_never; }

 private:
  struct Download {
    NodeId sender;
    SnapshotOffered offered;
    std::uint64_t offset = 0;  // Everything before it was received.
    bool is_whole = false;     // Everything was received, but is not durable yet.
    Time request_again_at = time_never;
    Time heard_at{};
  };

  const Duration retry_after_;
  std::optional<Download> now_;
};

}  // namespace cluster::replog
