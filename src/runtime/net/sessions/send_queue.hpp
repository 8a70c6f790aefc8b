// Holds a session's unsent data in as few pieces as possible, because the cost of sending depends
// on the number of pieces and system calls, not on bytes.
#pragma once

#include <sys/uio.h>

#include <array>
#include <cstddef>
#include <deque>
#include <span>
#include <string>

#include "base/bytes/split_bytes.hpp"
#include "cluster/types.hpp"
#include "runtime/framing/frame.hpp"

namespace cluster::net {

class SendQueue {
 public:
  void push_raw(ByteView);
  void push_raw(Bytes);  // Does not copy much: many queues may share these bytes.
  // Adds a frame. The caller may pass its header if it is known. Small payloads are copied
  // together.
  using Header = std::array<char, wire::frame_header_size>;
  void push_frame(Bytes payload);
  void push_frame(SplitBytes payload, const Header&);
  // Adds a large message as parts. Frames that are pushed in the meantime are sent between them.
  void push_parts(Bytes payload);

  std::size_t bytes() const { return bytes_ + large_bytes_; }
  bool is_empty() const { return bytes() == 0; }

  // Fills `pieces` with the start of the queue and returns their number. Valid until the next call.
  std::size_t gather(std::span<iovec> pieces);
  void consume(std::size_t bytes);  // Removes the first `bytes`, which have been sent.
  void clear();

 private:
  // Copied bytes, followed by one payload, which may be empty.
  struct Segment {
    std::string head;
    Bytes body;

    std::size_t size() const { return head.size() + body.size(); }
  };

  std::string& open_head(std::size_t more);
  void add_frame(SplitBytes payload, const Header&);
  void add_part();

  std::deque<Segment> segments_;
  std::size_t bytes_ = 0;  // The size of the segments.
  std::deque<Bytes> large_;
  std::size_t large_bytes_ = 0;  // Bytes of large messages that are not in segments yet.
  std::size_t large_sent_ = 0;   // How much of the first large message is in segments.
  std::size_t since_part_ = 0;   // Bytes of frames since the last part, while large messages wait.
  std::size_t sent_ = 0;         // How much of the first segment has been sent.
  std::string spare_;            // The memory of an old head, for reuse.
};

}  // namespace cluster::net
