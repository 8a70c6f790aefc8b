// The node's clock, and the alarms on the node thread.
//
// Both continue while the machine is suspended (CLOCK_BOOTTIME): the holder of a lease must see
// that it expired in the meantime, soon after the machine resumes. Asio's own timers stop, so the
// alarms share one timer of the system.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "runtime/host.hpp"
#include "runtime/net/asio.hpp"

namespace cluster::net {

Time steady_now();

// Detects from clocks alone that this process was paused.
class PauseWatch {
 public:
  static constexpr Duration pause_min = std::chrono::seconds(1);

  // `suspended` is the total time that the machine has been suspended since it started, and `due`
  // is when the next alarm should fire. Returns when the process last resumed after a pause, or the
  // beginning of time if it was never paused.
  Time look(Time now, Duration suspended, Time due);

 private:
  Time resumed_at_ = Time::min();
  // The value of the last call; the maximum before the first.
  Duration suspended_ = Duration::max();
};

class AlarmClock {
 public:
  explicit AlarmClock(asio::io_context&);
  AlarmClock(const AlarmClock&) = delete;
  AlarmClock& operator=(const AlarmClock&) = delete;

  // Everything here except `make_alarm` is for the node thread only. The clock must outlive its
  // alarms.
  std::unique_ptr<runtime::Alarm> make_alarm(std::function<void()> on_wake);
  Time resumed_at();

 private:
  class TimerAlarm;
  struct State;
  using Waiting = std::multimap<Time, std::shared_ptr<State>>;

  void set(const std::shared_ptr<State>&, Time target);
  void forget(State&);
  void insert(const std::shared_ptr<State>&, Time);
  void set_timer();
  void wait();
  void on_timer();

  asio::posix::stream_descriptor timer_;
  Waiting waiting_;
  Time timer_at_ = time_never;  // When the system's timer expires.
  // While alarms fire, the timer is not set; it is set once at the end.
  bool is_waking_ = false;
  PauseWatch pauses_;
};

}  // namespace cluster::net
