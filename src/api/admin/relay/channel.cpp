#include "api/admin/relay/channel.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.hpp"
#include "runtime/transport.hpp"

namespace cluster::relay {
namespace {

constexpr std::size_t channel_backlog_max = 2 * runtime::message_size_max;
// A receiver delays its Ack for less than one part, which must not block the sender.
static_assert(window_size >= 2 * part_size_max);

Bytes concatenate(const std::vector<Bytes>& parts, std::size_t size) {
  if (parts.size() == 1) return parts.front();
  std::string whole;
  whole.reserve(size);
  for (const Bytes& part : parts) whole += part.view();
  return Bytes(std::move(whole));
}

}  // namespace

Result<void> Channel::send(const Bytes& message) {
  CLUSTER_CHECK(!message.empty(), "an encoded message is not empty");
  if (message.size() > runtime::message_size_max) {
    return Error{Errc::too_large, "a message is too large to be relayed"};
  }
  if (queued_end_ - acknowledged_ + message.size() > channel_backlog_max) {
    return Error{Errc::overloaded, "the other end of a relayed connection does not read"};
  }
  for (std::size_t at = 0; at < message.size(); at += part_size_max) {
    const std::size_t size = std::min(part_size_max, message.size() - at);
    parts_.push_back({.offset = queued_end_,
                      .is_last = at + size == message.size(),
                      .part = message.slice(at, size)});
    queued_end_ += size;
  }
  return {};
}

Result<std::optional<Bytes>> Channel::receive(const Message& message) {
  using Received = std::optional<Bytes>;
  if (std::holds_alternative<Ping>(message)) return Received();
  if (const auto* closed = std::get_if<Closed>(&message)) return closed->why;
  const auto* ack = std::get_if<Ack>(&message);
  const auto* data = std::get_if<Segment>(&message);
  if (ack == nullptr && data == nullptr) {
    return Error{Errc::protocol, "the relayed connection is already open"};
  }
  auto valid = on_ack(ack != nullptr ? ack->received : data->received);
  if (!valid) return std::move(valid).error();
  if (data == nullptr || data->offset < received_) return Received();

  incoming_size_ += data->part.size();
  const bool is_short = !data->is_last && data->part.size() < part_size_max;
  if (data->offset > received_ || is_short || incoming_size_ > runtime::message_size_max) {
    return Error{Errc::protocol, "a part of a relayed message has the wrong offset or size"};
  }
  received_ += data->part.size();
  incoming_.push_back(data->part);
  if (!data->is_last) return Received();
  return Received(concatenate(std::exchange(incoming_, {}), std::exchange(incoming_size_, 0)));
}

Result<void> Channel::on_ack(std::uint64_t received) {
  if (received > sent_end_) {
    return Error{Errc::protocol, "the peer acknowledges relayed data that was not sent"};
  }
  while (!parts_.empty() && acknowledged_ + parts_.front().part.size() <= received) {
    CLUSTER_CHECK(parts_.front().offset == acknowledged_, "the queue has no gap");
    acknowledged_ += parts_.front().part.size();
    parts_.pop_front();
    if (parts_sent_ > 0) --parts_sent_;
  }
  return {};
}

void Channel::restart() {
  parts_sent_ = 0;
  reported_.reset();
}

std::vector<Bytes> Channel::take_output() {
  std::vector<Bytes> output;
  if (!reported_ || received_ - *reported_ >= part_size_max) {
    output.push_back(encode(Ack{received_}));
    reported_ = received_;
  }
  for (; parts_sent_ < parts_.size(); ++parts_sent_) {
    Segment& data = parts_[parts_sent_];
    const std::uint64_t end = data.offset + data.part.size();
    if (end - acknowledged_ > window_size) break;
    reported_ = data.received = received_;
    sent_end_ = std::max(sent_end_, end);
    output.push_back(encode(data));
  }
  return output;
}

}  // namespace cluster::relay
