#include "runtime/net/threads/alarm.hpp"

#include <sys/timerfd.h>

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>
#include <vector>

#include "base/check.hpp"

namespace cluster::net {
namespace {

// Alarms per turn of the loop, so that sessions get their turns.
constexpr std::size_t wakes_max = 64;

Time read_clock(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return Time(std::chrono::duration_cast<Duration>(std::chrono::seconds(time.tv_sec) +
                                                   std::chrono::nanoseconds(time.tv_nsec)));
}

Duration time_suspended(Time now) { return now - read_clock(CLOCK_MONOTONIC); }

}  // namespace

Time steady_now() { return read_clock(CLOCK_BOOTTIME); }

Time PauseWatch::look(Time now, Duration suspended, Time due) {
  const bool was_suspended = suspended_ != Duration::max() && suspended - suspended_ >= pause_min;
  suspended_ = suspended;
  const bool was_late = due <= now && now - due >= pause_min;
  if (was_suspended || was_late) resumed_at_ = now;
  return resumed_at_;
}

// Drivers set their alarm after every input, nearly always to a later time. So a waiting alarm is
// not moved when its time becomes later: it fires early, notices that, and waits again.
struct AlarmClock::State {
  std::function<void()> on_wake;
  Time target = time_never;  // When to wake the owner.
  Time armed = time_never;   // When the clock checks the alarm; that may be earlier than `target`.
  Waiting::iterator place;   // The position in `waiting_`, while the alarm is armed.
};

class AlarmClock::TimerAlarm final : public runtime::Alarm {
 public:
  TimerAlarm(AlarmClock& clock, std::function<void()> on_wake)
      : clock_(clock), state_(std::make_shared<State>()) {
    state_->on_wake = std::move(on_wake);
  }
  ~TimerAlarm() override { clock_.forget(*state_); }

  void set(Time target) override { clock_.set(state_, target); }

 private:
  AlarmClock& clock_;
  std::shared_ptr<State> state_;  // May outlive the alarm if the alarm's own callback destroys it.
};

AlarmClock::AlarmClock(asio::io_context& io) : timer_(io) {
  asio::error_code failure;
  timer_.assign(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK), failure);
  CLUSTER_CHECK(!failure, "the system has a timer for the runtime (ulimit -n)", failure.message());
  resumed_at();  // Pauses are detected from now on.
  wait();
}

std::unique_ptr<runtime::Alarm> AlarmClock::make_alarm(std::function<void()> on_wake) {
  return std::make_unique<TimerAlarm>(*this, std::move(on_wake));
}

Time AlarmClock::resumed_at() {
  const Time now = steady_now();
  return pauses_.look(now, time_suspended(now),
                      waiting_.empty() ? time_never : waiting_.begin()->first);
}

void AlarmClock::set(const std::shared_ptr<State>& state, Time target) {
  state->target = target;
  if (target >= state->armed) return;
  // An alarm that was due long ago would look like a pause.
  const Time at = std::max(target, steady_now());
  if (at >= state->armed) return;
  if (state->armed != time_never) waiting_.erase(state->place);
  insert(state, at);
  set_timer();
}

void AlarmClock::forget(State& state) {
  state.target = time_never;
  if (state.armed != time_never) waiting_.erase(state.place);
  state.armed = time_never;
}

void AlarmClock::insert(const std::shared_ptr<State>& state, Time at) {
  state->armed = at;
  state->place = waiting_.emplace(at, state);
}

void AlarmClock::set_timer() {
  const Time next = waiting_.empty() ? time_never : waiting_.begin()->first;
  if (is_waking_ || next >= timer_at_) return;
  timer_at_ = next;
  // Times in the far future do not fit into the timer; waking once a day instead costs nothing.
  const Duration since_boot =
      std::min(next, steady_now() + std::chrono::hours(24)).time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(since_boot);
  itimerspec time{};
  time.it_value.tv_sec = seconds.count();
  time.it_value.tv_nsec = std::chrono::nanoseconds(since_boot - seconds).count();
  ::timerfd_settime(timer_.native_handle(), TFD_TIMER_ABSTIME, &time, nullptr);
}

void AlarmClock::wait() {
  timer_.async_wait(asio::posix::stream_descriptor::wait_read, [this](const asio::error_code& why) {
    if (!why) on_timer();
  });
}

void AlarmClock::on_timer() {
  std::uint64_t expirations = 0;
  static_cast<void>(!::read(timer_.native_handle(), &expirations, sizeof expirations));
  timer_at_ = time_never;
  resumed_at();  // This must come before the overdue alarms are removed, because they show a pause.
  const Time now = steady_now();
  std::vector<std::shared_ptr<State>> due;
  while (due.size() < wakes_max && !waiting_.empty() && waiting_.begin()->first <= now) {
    due.push_back(std::move(waiting_.begin()->second));
    due.back()->armed = time_never;
    waiting_.erase(waiting_.begin());
  }
  is_waking_ = true;
  for (const auto& state : due) {
    if (state->armed != time_never) continue;  // An alarm that fired before has set this one again.
    if (state->target > now) {
      if (state->target != time_never) insert(state, state->target);
      continue;
    }
    state->target = time_never;
    state->on_wake();
  }
  is_waking_ = false;
  set_timer();
  wait();
}

}  // namespace cluster::net
