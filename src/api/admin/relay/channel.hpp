// One end of a relayed connection. It delivers each message once and in order, even if the master
// between the ends is replaced, and limits what that master has to buffer. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "api/admin/relay/messages.hpp"

namespace cluster::relay {

class Channel {
 public:
  // Queues a message, which is not empty. Fails if it is too large or the peer does not read; the
  // connection must then be closed.
  Result<void> send(const Bytes& message);
  // Takes Segment, Ack or Ping, and returns the message that this completes. Fails with the reason
  // of `Closed`, or with `protocol`.
  Result<std::optional<Bytes>> receive(const Message&);
  // Call it for each new session: the next output is an Ack and all that is not acknowledged.
  void restart();
  // Returns the encoded messages to send now.
  std::vector<Bytes> take_output();

 private:
  Result<void> on_ack(std::uint64_t received);

  std::deque<Segment> parts_;   // Not acknowledged.
  std::size_t parts_sent_ = 0;  // On the current session.
  std::uint64_t queued_end_ = 0;
  std::uint64_t sent_end_ = 0;  // On any session.
  std::uint64_t acknowledged_ = 0;

  std::vector<Bytes> incoming_;  // The parts of an incomplete message.
  std::size_t incoming_size_ = 0;
  std::uint64_t received_ = 0;
  std::optional<std::uint64_t> reported_;  // The session was last sent this `received_`.
};

}  // namespace cluster::relay
