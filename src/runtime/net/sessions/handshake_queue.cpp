#include "runtime/net/sessions/handshake_queue.hpp"

#include <algorithm>

namespace cluster::net {

void HandshakeQueue::add(Time now, HandshakePriority priority, FirstStep step) {
  waiting_.at(static_cast<std::size_t>(priority)).push_back({now, std::move(step)});
}

bool HandshakeQueue::empty() const {
  return continuations_.empty() &&
         std::ranges::all_of(waiting_, [](const auto& queue) { return queue.empty(); });
}

void HandshakeQueue::run_turn(const std::function<Time()>& clock) {
  const Time begun = clock();
  for (Time now = begun; now < begun + turn_max; now = clock()) {
    // However many peers must be turned away, half of each turn is left to connect others.
    if (now < begun + turn_max / 2 && run_expired(now)) continue;
    if (!run_continuation() && !run_newest(now)) return;
  }
}

bool HandshakeQueue::run_expired(Time now) {
  for (std::size_t priority = 0; priority < waiting_.size(); ++priority) {
    std::deque<Waiting>& queue = waiting_.at(priority);
    const Duration limit =
        is_deferrable(static_cast<HandshakePriority>(priority)) ? late_after : age_max;
    if (queue.empty() || now < queue.front().since + limit) continue;
    const Waiting oldest = std::move(queue.front());
    queue.pop_front();
    oldest.step(true);
    return true;
  }
  return false;
}

bool HandshakeQueue::run_continuation() {
  if (continuations_.empty()) return false;
  const std::function<void()> step = std::move(continuations_.front());
  continuations_.pop_front();
  step();
  return true;
}

bool HandshakeQueue::run_newest(Time now) {
  const std::size_t first = begun_ % fair_interval == 0 ? begun_ / fair_interval : 0;
  for (std::size_t i = 0; i < waiting_.size(); ++i) {
    const std::size_t priority = (first + i) % waiting_.size();
    std::deque<Waiting>& queue = waiting_.at(priority);
    const bool is_deferred =
        now < deferred_until_ && is_deferrable(static_cast<HandshakePriority>(priority));
    if (queue.empty() || is_deferred) continue;
    const Waiting newest = std::move(queue.back());
    queue.pop_back();
    ++begun_;
    newest.step(now >= newest.since + late_after);
    return true;
  }
  return false;
}

}  // namespace cluster::net
