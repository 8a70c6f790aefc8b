// One end of an uplink: queues the records of each channel, and joins the parts that arrive. The
// channels take turns, so that a large message delays no other agent. Pure.
#pragma once

#include <cstddef>
#include <deque>
#include <list>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "api/wire/uplink_messages.hpp"

namespace cluster::master {

class Multiplexer {
 public:
  static constexpr std::size_t part_size_max = 64U << 10;
  static constexpr std::size_t batch_size = 256U << 10;  // The last record may exceed it.
  static constexpr std::size_t channel_bytes_max = 64U << 20;
  static constexpr std::size_t bytes_max = 512U << 20;

  void add(wire::UplinkRecord);
  // Call it after adding a message to `channel`. If a limit is exceeded, it drops the longest
  // queue and returns its channel, which the caller must close.
  std::optional<wire::HomeChannel> drop_excess(wire::HomeChannel channel);
  bool has_output() const { return !turns_.empty(); }
  std::vector<wire::UplinkRecord> take_batch();

  // Takes a `part` or `message`, and returns the message once it is whole. Fails with `too_large`.
  Result<std::optional<Bytes>> join(const wire::UplinkRecord&);
  void drop_parts(wire::HomeChannel channel) { parts_.erase(channel); }

 private:
  struct Queue {
    std::list<wire::UplinkRecord> records;
    std::size_t bytes = 0;
  };

  std::unordered_map<wire::HomeChannel, Queue> queues_;  // None is empty.
  std::deque<wire::HomeChannel> turns_;                  // It has each key of `queues_` once.
  std::size_t bytes_ = 0;
  std::unordered_map<wire::HomeChannel, std::string> parts_;
};

}  // namespace cluster::master
