// The core of an executor's client: its session with the agent, the tasks that it has, and updates
// that the agent has not stored. It owns no socket and no clock.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "api/wire/executor_messages.hpp"
#include "cluster/executor.hpp"
#include "cluster/logger.hpp"

namespace cluster::executor {

// Notifications for the program.
struct TellLaunch {
  TaskSpec task;
  friend bool operator==(const TellLaunch&, const TellLaunch&) = default;
};
struct TellKill {
  TaskId task;
  Duration grace{};
  friend bool operator==(const TellKill&, const TellKill&) = default;
};
struct TellMessage {
  Bytes data;
  friend bool operator==(const TellMessage&, const TellMessage&) = default;
};
struct TellShutdown {
  Duration grace{};
  friend bool operator==(const TellShutdown&, const TellShutdown&) = default;
};
struct TellEnded {  // The program may exit. Told once.
  std::optional<Error> error;
  friend bool operator==(const TellEnded&, const TellEnded&) = default;
};
using Tell = std::variant<TellLaunch, TellKill, TellMessage, TellShutdown, TellEnded>;

struct Dial {
  friend bool operator==(const Dial&, const Dial&) = default;
};
struct Hangup {
  friend bool operator==(const Hangup&, const Hangup&) = default;
};
struct Send {
  wire::ExecutorSocketMessage message;
  friend bool operator==(const Send&, const Send&) = default;
};

// All effects are performed immediately and in order.
using Effects = std::vector<std::variant<Dial, Hangup, Send, Tell>>;

struct Times {
  Duration pause_min = std::chrono::milliseconds(20);
  Duration pause_max = std::chrono::seconds(1);
  Duration answer_timeout = std::chrono::seconds(10);
  Duration agent_timeout = std::chrono::minutes(15);
};

class Core {
 public:
  Core(FrameworkId framework, TaskId self, Time now, Logger logger, Times times);

  void on_open(Time now, Effects&);
  void on_message(Time now, const wire::ExecutorSocketMessage&, Effects&);
  void on_close(Time now, const Error& why, Effects&);
  void on_time(Time now, Effects&);  // Also dials for the first time.
  Time deadline() const;

  void update(TaskStatus, Effects&);
  void send(Bytes data, Effects&);
  // Numbers the updates: those before the returned number are stored.
  std::uint64_t stored_until() const;
  std::uint64_t updates() const { return last_update_; }
  bool is_over() const { return state_ == State::over; }

 private:
  enum class State : std::uint8_t { resting, dialing, subscribing, subscribed, over };

  void lose(Time now, const Error& why);
  void receive(const wire::LaunchInExecutor&, Effects&);
  void shut_down(Duration grace, Effects&);
  // There is no agent any more: nobody can store updates.
  void give_up(Error why, Effects&);
  void check_end(Effects&);

  const FrameworkId framework_;
  const TaskId self_;
  Logger logger_;
  const Times times_;

  State state_ = State::resting;
  Time wake_at_;
  Time give_up_at_;
  Duration pause_;
  std::set<TaskId> tasks_;  // Has the open tasks.
  // Updates that are not stored, with their numbers as ids.
  struct Update {
    std::uint64_t number = 0;
    TaskStatus status;
    wire::ExecutorUpdate message() const {
      return {.id = std::to_string(number), .status = status};
    }
  };
  std::deque<Update> open_;
  std::uint64_t last_update_ = 0;
  std::uint64_t last_in_subscription_ = 0;  // Later updates wait for the agent's response.
  std::deque<Bytes> data_;                  // Waits for the subscription.
  std::size_t data_size_ = 0;
  bool is_ending_ = false;
  bool has_ended_ = false;     // TellEnded was told.
  std::optional<Error> lost_;  // Set once the agent is given up.
};

}  // namespace cluster::executor
