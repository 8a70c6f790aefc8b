// Distinguishes a peer whose machine is gone from one that only does not read.
//
// If the network is cut silently, TCP waits for many minutes. TCP_USER_TIMEOUT would shorten that,
// but it also ends a connection to a paused peer with a full window, although the peer's machine
// answers every probe. So this class checks what the system knows about the connection.
#pragma once

#include <chrono>
#include <cstddef>

#include "cluster/types.hpp"

namespace cluster::net {

// The state of a connection that has unacknowledged or unsent data.
struct AckFacts {
  Duration since_sent{};  // The time since data was last sent, or sent again.
  Duration since_ack{};   // The time since the peer's machine last acknowledged anything.
  // True if sent data is unacknowledged. Otherwise the peer's window is full.
  bool is_sent = false;
  int probes = 0;  // Unanswered probes of a full window.
};

class AckWatch {
 public:
  // Like the system's TCP timers, this clock stops while the machine is suspended.
  using Clock = std::chrono::steady_clock;

  // Returns how long the peer's machine has not answered what was sent to it.
  Duration look(Clock::time_point now, const AckFacts&);
  // Call it when everything is acknowledged.
  void rest() { unanswered_since_ = Clock::time_point::max(); }

 private:
  Clock::time_point unanswered_since_ = Clock::time_point::max();
};

// Counts the bytes in the socket, sent or not, that the peer's machine has not acknowledged.
std::size_t unacknowledged_bytes(int socket);
// Returns false if everything that was sent has been acknowledged.
bool read_ack_facts(int socket, AckFacts&);

}  // namespace cluster::net
