// Sends a replica's messages to the other members. Node thread only.
//
// While Accepts follow each other closely, a member for which the quorum does not wait gets several
// at once, and stores them with one sync. If a member of the quorum stalls, the log waits that long
// for the other one, which then belongs to the quorum. Messages to one member keep their order.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "replog/driver/transit.hpp"
#include "replog/ports.hpp"

namespace cluster::replog {

class Outbox {
 public:
  static constexpr Duration hold_max = std::chrono::milliseconds(2);
  static constexpr std::size_t held_bytes_max = 256u << 10;

  // `linger` is that of `Transit`.
  Outbox(Ports& ports, Duration linger) : ports_(ports), transit_(ports, linger) {}

  // See `Transit::admit`.
  bool admit(Time now, NodeId to, Message& message) { return transit_.admit(now, to, message); }
  // `load` is `Transit::load_of` the message.
  void send(Time now, NodeId to, SplitBytes, const std::optional<Transit::Load>& load,
            bool may_wait);

  Time deadline() const { return deadline_; }
  void on_time(Time now);

 private:
  struct Outgoing {
    NodeId to;
    SplitBytes bytes;
    std::optional<Transit::Load> load;
  };

  void send_now(Time now, Outgoing&&);
  void release(Time now);

  Ports& ports_;
  Transit transit_;
  std::vector<Outgoing> held_;
  std::size_t held_bytes_ = 0;
  Time deadline_ = time_never;
  Time busy_until_ = Time::min();  // Messages that may wait are held until then.
};

}  // namespace cluster::replog
