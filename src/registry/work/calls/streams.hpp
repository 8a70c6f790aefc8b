// The two streams of a call, at one of its ends. A writer may be ahead of its reader by one window,
// so the memory of a stream is bounded however long it is. Node thread only.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "cluster/op.hpp"
#include "registry/work/calls/channel.hpp"

namespace cluster::work {

inline constexpr std::size_t stream_window = 2 << 20;

class Streams {
 public:
  using Read = Promise<std::optional<Bytes>>;

  // The caller begins without credit, and the callee grants it when the handler starts. So a call
  // that was refused has sent nothing, and can be repeated.
  static Streams of_caller() { return Streams(0); }
  static Streams of_callee() { return Streams(stream_window); }

  void write(Bytes, Promise<void>);
  void finish();
  void read(Read);
  bool has_unsent() const { return !writes_.empty(); }

  // Takes a part, a finish or credit. Returns false if that breaks the protocol.
  bool receive(Frame);
  void send(CallId, Channel&);  // Sends what the credit allows, and credit for what was read.
  // The call has ended. What has arrived can still be read, and is followed by `how`.
  void end(Result<void> how);

 private:
  struct Write {
    Bytes data;
    Promise<void> done;
  };

  explicit Streams(std::size_t credit) : credit_(credit) {}
  void serve_reads();

  std::deque<Write> writes_;
  std::size_t credit_;
  bool is_finished_ = false;
  bool is_finish_sent_ = false;
  std::optional<Error> closed_;  // Why nothing can be written any more.

  std::deque<Read> reads_;
  std::deque<Bytes> parts_;
  std::size_t uncredited_ = 0;  // The cost of the parts that the other end has no credit back for.
  std::size_t consumed_ = 0;    // That of those among them that were read.
  std::optional<Result<void>> input_end_;
};

}  // namespace cluster::work
