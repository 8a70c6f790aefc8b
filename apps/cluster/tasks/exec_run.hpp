// Runs a command inside a task and connects it to descriptors of this program. With
// `ExecKind::input`, this is the task's own command, and a lost connection is made again.
//
// Two threads copy the data, one for each direction, each with one request at a time. So a slow
// reader at either end slows down the writer at the other end, and nothing is lost.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "client.hpp"
#include "wire/exec_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {

struct ExecFiles {
  int input = -1;  // -1: the command has no input.
  int output = 1;
  int error = 2;
  // Closes `input`, or without one `output`, once the command uses it no more.
  bool is_pipe = false;
};

struct ExecEnd {
  std::optional<TaskExit> exit;
  std::string problem;   // Why there is no exit code, or not the command's own.
  int output_error = 0;  // An errno: the output could not be written here.
};

class ExecRun {
 public:
  // Starts the command in the task of `row`. An attempt may be repeated with the same session.
  // `on_end` is called once, on another thread. `client` must outlive the result.
  static Result<std::unique_ptr<ExecRun>> start(
      CliClient& client, const wire::TaskRow& row, wire::StartExec exec, ExecFiles files,
      std::function<void()> on_end = [] {});
  ExecRun(const ExecRun&) = delete;
  ~ExecRun();  // Ends the command if it still runs.

  void send_signal(int number);
  void resize(wire::WindowSize size);
  void keep_alive();
  std::optional<ExecEnd> end();  // None while the command runs.
  ExecEnd wait();

 private:
  ExecRun(CliClient& client, Endpoint agent, wire::StartExec start, ExecFiles files,
          std::function<void()> on_end);

  // Returns true once the agent knows the command again, after an attempt that failed like this.
  bool connect_again(const Error& why);
  void control(wire::ControlExec message, Duration time);
  void copy_input();
  void copy_output();
  void copy_parts();
  bool write_input(wire::WriteExec& part);

  CliClient& client_;
  const Endpoint agent_;
  const wire::StartExec start_;
  const ExecFiles files_;
  const std::function<void()> on_end_;
  std::mutex mutex_;  // Guards `end_`.
  std::condition_variable has_ended_;
  std::optional<ExecEnd> end_;
  std::atomic<bool> is_over_{false};
  std::atomic<bool> has_told_loss_{false};
  int stop_ = -1;  // Readable once the input is no longer wanted.
  std::thread input_;
  std::thread output_;
};

// Returns what this program should exit with, after printing the problem if there is one.
int exit_code_of(const ExecEnd& end);

}  // namespace cluster::app
