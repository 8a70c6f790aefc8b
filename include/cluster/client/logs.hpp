// The records of `TaskApi::logs`, which reads the output of tasks.
//
//   auto logs = client.task_api().logs("web", {.follow = true});
//   while (auto event = logs.next().get().value()) std::cout << event->data.view();
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct LogsOptions {
  // Waits for more output and for further tasks, until the task or job has ended or the service is
  // removed. Default: ends at the current end of the output.
  bool follow = false;
  bool standard_output = true;
  bool standard_error = true;
  // Begins with the last lines of each stream; 0: with new output. Tasks that are launched later
  // are read from their beginning.
  std::optional<std::uint32_t> tail{};
  WallTime since{};           // Omits what was written earlier.
  bool timestamps = false;    // Sets `at` in the events.
  bool all_attempts = false;  // Includes the tasks that have been replaced already.
  std::string stage{};        // Only this stage of a job. Default: all.
  std::string container{};    // One of the tasks' containers. Default: their own command.
  // How long an agent may fail to respond. With `follow`, the agent of a running task gets two
  // minutes more, so that it can restart.
  Duration agent_timeout = std::chrono::seconds(10);
  // With `follow` and the right "kill", tasks wait for this reader instead of dropping output that
  // it has not read; see also `TaskSettings::await_reader`.
  bool lossless = false;
  CLUSTER_FIELDS(follow, standard_output, standard_error, tail, since, timestamps, all_attempts,
                 stage, container, agent_timeout, lossless)
};

enum class LogEventKind : std::uint8_t {
  output,   // `data` is the next part of a stream. It may end within a line.
  opened,   // Precedes a task's output. The tasks that exist at first are announced together.
  closed,   // One stream has ended. If it is incomplete, `message` says why.
  waiting,  // No task runs, and `message` says why.
  warning,  // `message` reports a lost connection, a lost task, or a gap in the output.
};
template <>
struct Words<LogEventKind> {
  static constexpr std::array<std::string_view, 5> all{"output", "opened", "closed", "waiting",
                                                       "warning"};
};

struct LogEvent {
  LogEventKind kind = LogEventKind::output;
  std::string task{};       // Empty: the event concerns all tasks.
  std::uint32_t index = 0;  // That of the task within its stage.
  bool standard_error = false;
  Bytes data{};   // Empty for all kinds but `output`.
  WallTime at{};  // When `data` was written, to 0.1 s. 0: it is not known.
  std::string message{};
  bool is_gap = false;  // The warning reports missing output.
  CLUSTER_FIELDS(kind, task, index, standard_error, data, at, message, is_gap)
};

}  // namespace cluster
