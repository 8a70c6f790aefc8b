// Connects this program's input, and its terminal if that is wanted, to the only task of a job: for
// `cluster run --interactive` and `--tty`.
//
// The task's command starts once it is connected, and ends when this program leaves it. So the
// input is sent once: if the task runs again, because it was lost with its agent, the job is
// stopped.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "client.hpp"
#include "tasks/exec_run.hpp"

namespace cluster::app {

class JobInput {
 public:
  // `stop_job` is called on another thread if the job cannot go on. It may be called until `close`
  // returns. `client` must outlive this.
  JobInput(const Client& client, bool has_terminal, std::function<void()> stop_job);
  JobInput(const JobInput&) = delete;
  ~JobInput() { close(); }

  // A task of the job was launched. Any thread.
  void on_launch(const std::string& task);

  // Waits until the output of the terminal has arrived. Call it after the end of the job.
  void finish();
  // Disconnects the task, which ends it if it still runs, and gives the terminal back.
  void close();
  // An errno: the output of the terminal could not be written here. 0: all was written.
  int output_error();

 private:
  void work();
  // Copies the input, and the output of a terminal, until one side ends it.
  void serve(const ExecSession& session, TerminalSize size);
  void stop(const std::string& why);

  const Client& client_;
  const bool has_terminal_;
  const std::function<void()> stop_job_;
  std::stop_source leaving_;
  std::mutex mutex_;  // Guards the rest.
  std::condition_variable changed_;
  std::optional<std::string> launched_;  // The latest task; none once it is taken care of.
  bool is_over_ = false;                 // This program leaves the task.
  bool is_busy_ = false;                 // The task may be connected.
  bool has_ended_ = false;               // The agent has sent all that it had.
  int output_error_ = 0;
  std::thread thread_;
};

}  // namespace cluster::app
