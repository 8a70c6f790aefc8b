// One end of a session of calls. It packs frames into messages, cuts large bodies into parts and
// joins them again. Few bytes are in transit at any time, and calls take turns at sending, so a
// small call never waits for a whole large one. Pure.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "registry/work/calls/frames.hpp"

namespace cluster::work {

inline constexpr std::size_t frame_data_max = 128 << 10;

class Channel {
 public:
  explicit Channel(std::size_t body_size_max = call_body_size_max)
      : body_size_max_(body_size_max) {}

  // The frames of one call keep their order. A request or a response has its whole body.
  void send(Frame);
  void send_first(const Frame&);  // It overtakes all frames that wait.
  bool has_room() const;          // True if `send` would begin a new call at once.
  // Forgets the call's frames that wait. Returns true if they include the rest of a body.
  bool drop(CallId);
  std::vector<Bytes> take_messages();  // Returns what may be sent now.

  // Appends the frames of a message, with whole bodies. Returns false if it breaks the protocol.
  bool receive(const Bytes& message, std::vector<Frame>& frames);

 private:
  struct Arriving {
    Frame frame;
    std::string body;
  };

  bool emit(Frame&);
  void end_message();
  bool take(Frame, std::vector<Frame>& frames);

  const std::size_t body_size_max_;
  ByteWriter message_;
  std::vector<Bytes> messages_;
  std::size_t in_transit_ = 0;  // Includes `messages_`.
  std::map<CallId, std::deque<Frame>> waiting_;
  CallId last_turn_ = 0;

  std::map<CallId, Arriving> arriving_;
  std::size_t unreported_ = 0;  // Bytes that have arrived since the last `received`.
};

}  // namespace cluster::work
