// Connects a command inside a task to the standard input, output and error of this program. Two
// threads copy the data, one for each direction.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "client.hpp"

namespace cluster::app {

struct ExecEnd {
  std::optional<TaskExit> exit;
  std::string problem;   // Why there is no exit code, or not the command's own.
  int output_error = 0;  // An errno: the output could not be written here.
  TypedReason detail{};
};

class ExecRun {
 public:
  // `on_end` is called once, on another thread. `client` must outlive this.
  ExecRun(const Client& client, ExecSession session, bool has_input, std::function<void()> on_end);
  ExecRun(const ExecRun&) = delete;
  ~ExecRun();  // Ends the command if it still runs.

  void send_signal(int number);
  void resize(TerminalSize size);
  std::optional<ExecEnd> end();  // None while the command runs.

 private:
  bool copy_input();  // Returns true at the end of the input.
  void copy_output();

  const Client& client_;
  const ExecSession session_;
  const std::function<void()> on_end_;
  std::mutex mutex_;  // Guards `end_`.
  std::optional<ExecEnd> end_;
  const int stop_;  // Readable once the input is no longer wanted.
  std::thread input_;
  std::thread output_;
};

// Returns what this program should exit with, after printing the problem if there is one.
int exit_code_of(const ExecEnd& end);

}  // namespace cluster::app
