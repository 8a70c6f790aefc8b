#include "functions/loop.hpp"

#include <algorithm>
#include <chrono>
#include <ranges>

namespace cluster::functions {

void Loop::open(std::function<void()> end_of_turn) {
  end_of_turn_ = std::move(end_of_turn);
  host_.post([alarm = alarm_, &host = host_, weak = weak_from_this()] {
    *alarm = host.make_alarm([weak] {
      if (const auto self = weak.lock())
        self->soon([raw = self.get()] { raw->armed_ = time_never; });
    });
  });
}

void Loop::close(const std::function<void()>& last) {
  const std::lock_guard lock(turn_mutex_);
  is_closed_ = true;
  last();
  timers_.clear();
  drop(inbox_.take());
  drop(submissions.steps.take());
  drop(results.steps.take());
  host_.post([alarm = alarm_] { alarm->reset(); });
}

void Loop::soon(Callback step) {
  const bool is_first = inbox_.push(std::move(step));
  if (is_closed_) return drop(inbox_.take());
  if (is_first) delivery_->execute([self = shared_from_this()] { self->turn(); });
}

void Loop::in_batch(Batch& batch, Callback step, bool may_wait) {
  const bool is_first = batch.steps.push(std::move(step));
  if (is_closed_) return drop(batch.steps.take());
  if (!may_wait) {
    make_due(batch);
  } else if (is_first) {
    soon([this, &batch] {
      after(std::chrono::milliseconds(2), [this, &batch] { make_due(batch); });
    });
  }
}

void Loop::make_due(Batch& batch) {
  if (!batch.is_due.exchange(true)) soon([] {});
}

// A dropped step ends its futures, which post further steps. A long chain must not recurse.
void Loop::drop(std::vector<Callback> steps) {
  thread_local std::vector<Callback>* dropping = nullptr;
  if (dropping != nullptr) return dropping->append_range(steps | std::views::as_rvalue);
  dropping = &steps;
  while (!steps.empty()) {
    const Callback last = std::move(steps.back());
    steps.pop_back();
  }
  dropping = nullptr;
}

Loop::Timer Loop::after(Duration time, Callback step) {
  const Timer timer{host_.now() + std::min<Duration>(time, std::chrono::years(100)),
                    ++timers_made_};
  timers_.emplace(timer, std::move(step));
  return timer;
}

void Loop::turn() {
  const std::lock_guard lock(turn_mutex_);
  if (is_closed_) return;
  // The batches are taken first, so that none of their steps overtakes an earlier one of `soon`.
  const auto take = [](Batch& batch) {
    return batch.is_due.exchange(false) ? batch.steps.take() : std::vector<Callback>();
  };
  auto finished = take(results), submitted = take(submissions), others = inbox_.take();
  if (results.is_due || submissions.is_due) soon([] {});  // Its wake-up may be among `others`.
  for (auto* steps : {&others, &finished, &submitted}) {
    for (Callback& step : *steps) std::exchange(step, {})();
  }
  const Time now = timers_.empty() ? Time() : host_.now();
  while (!timers_.empty() && timers_.begin()->first.first <= now)
    timers_.extract(timers_.begin()).mapped()();
  end_of_turn_();
  arm();
}

void Loop::arm() {
  if (timers_.empty() || timers_.begin()->first.first >= armed_) return;
  armed_ = timers_.begin()->first.first;
  host_.post([alarm = alarm_, at = armed_] {
    if (*alarm) (*alarm)->set(at);
  });
}

}  // namespace cluster::functions
