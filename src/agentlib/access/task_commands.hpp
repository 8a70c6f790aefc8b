// Runs commands inside this agent's running tasks: for `cluster exec`, `cluster cp` and health
// checks. Also sends what ended tasks have left for later stages, and connects clients to the input
// of tasks: for `cluster run --tty`.
//
// Each command has a supervisor of its own, which enters the task (exec_link.hpp). One thread moves
// the input and output of all commands. It starts with the first command.
#pragma once

#include <poll.h>
#include <sys/types.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/access/exec_session.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class TaskCommands {
 public:
  // Called on the node thread, never inside the call that it belongs to.
  using Answer = std::function<void(Result<wire::AdminBody>)>;

  // `supervisor` is the program's path.
  TaskCommands(runtime::Host& host, std::string agent_directory, std::string supervisor);
  TaskCommands(const TaskCommands&) = delete;
  ~TaskCommands();  // Kills the commands.

  // Node thread only. The task's key must be safe (`is_safe`). The answers are those of
  // exec_messages.hpp.
  void start(const TaskEntry& entry, Answer answer);
  void write(const wire::WriteExec& message, Answer answer);
  void read(const wire::ReadExec& message, Answer answer);
  void control(const wire::ControlExec& message, Answer answer);
  void close(std::uint64_t session);

 private:
  using Clock = ExecSession::Clock;
  using Command = std::function<void()>;

  void give(Command command);
  // Lets `answer` be called on any thread.
  Answer on_node(Answer answer);

  // Everything below is used only on the commands' thread.
  void work();
  bool take_commands();
  void begin(const TaskEntry& entry, const Answer& answer);
  // Calls `f` with the session, or answers that there is none.
  template <class F>
  void with(std::uint64_t session, const Answer& answer, F f);
  void wait_for_files();
  void remove(std::uint64_t session);
  void leave(const ExecSession& session);
  void reap();

  runtime::Host& host_;
  const std::string directory_;
  const std::string supervisor_;

  std::mutex mutex_;  // Guards `commands_` and `is_over_`.
  std::deque<Command> commands_;
  bool is_over_ = false;

  std::map<std::uint64_t, ExecSession> sessions_;
  std::map<std::uint64_t, std::string> of_operators_;  // Has their commands, with the owners.
  std::set<std::uint64_t> copies_;                     // Has those that send files to later stages.
  // Supervisors of removed sessions that have not ended yet.
  std::vector<pid_t> leaving_;
  int wake_ = -1;
  std::thread thread_;
};

}  // namespace cluster::agentlib
