#include "replog/driver/outbox.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

// Repetitions of smaller messages take little more of a link than heartbeats do.
constexpr std::size_t tracked_message_min = 4096;

}  // namespace

void Outbox::send(Time now, NodeId to, SplitBytes bytes, const std::optional<Transit::Load>& load,
                  bool may_wait) {
  const bool is_busy = may_wait && now < std::exchange(busy_until_, now + hold_max);
  if (is_busy && held_bytes_ + bytes.size() <= held_bytes_max) {
    deadline_ = std::min(deadline_, now + hold_max);
    held_bytes_ += bytes.size();
    held_.push_back({to, std::move(bytes), load});
    return;
  }
  if (std::ranges::contains(held_, to, &Outgoing::to)) release(now);
  send_now(now, {to, std::move(bytes), load});
}

void Outbox::on_time(Time now) {
  if (deadline_ <= now) release(now);
}

void Outbox::send_now(Time now, Outgoing&& message) {
  const bool is_tracked = message.load && message.bytes.size() >= tracked_message_min;
  const std::uint64_t sent_bytes = ports_.send(message.to, std::move(message.bytes));
  if (is_tracked && sent_bytes != 0) transit_.on_sent(now, message.to, *message.load, sent_bytes);
}

void Outbox::release(Time now) {
  for (Outgoing& message : held_) send_now(now, std::move(message));
  held_.clear();
  held_bytes_ = 0;
  deadline_ = time_never;
}

}  // namespace cluster::replog
