// The calls of `Client::exec_api()`. Programs include cluster/client.hpp.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/exec.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/op.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Commands and interactive sessions in running tasks.
class Client::ExecApi {
 public:
  explicit ExecApi(Client client) : client_(std::move(client)) {}

  // Runs a command in a running task, and waits for its end. A nonzero exit code is no error, but a
  // command that cannot start is. Cancelling the call ends the command.
  Op<ExecResult> run(std::string task, std::vector<std::string> command,
                     ExecOptions options = {}) const;
  // Starts an interactive command in a running task. The session lasts until its last event is
  // read, `close` is called, or the connection to the agent ends.
  Op<ExecSession> start(std::string task, std::vector<std::string> command,
                        StartExecOptions options = {}) const;
  // Connects to the command of a task that has the setting `standard_input`, and thereby starts it.
  // Waits for the task's launch. The session outlasts a lost connection for a minute. Its events
  // have only the output of a terminal; `task_api().logs` has all other output. With an open input
  // the command runs already, `task_api().logs` has all its output, and `close` only detaches.
  Op<ExecSession> attach(std::string task, AttachOptions options = {}) const;
  // Starts a session whose output is a tar archive of a path in a running task, or that extracts
  // one there. It acts as the root of the task's image. Its exit code is 2 if the path is missing.
  Op<ExecSession> start_archive(std::string task, std::string path,
                                TaskArchiveOptions options = {}) const;
  // Reads the session's output, and finally its exit status. Unread output blocks the command.
  Stream<ExecEvent> output(ExecSession session) const;
  // Appends to the command's input, in the order of the calls. Waits while the command does not
  // read. After a timeout or cancellation, the data is still sent.
  Op<void> write(ExecSession session, Bytes data) const;
  // Ends the command's input after what has been written.
  Op<void> close_input(ExecSession session) const;
  // Sends the signal with this number to the command.
  Op<void> signal(ExecSession session, std::uint32_t signal) const;
  // Changes the size of the command's terminal.
  Op<void> resize(ExecSession session, TerminalSize size) const;
  // Ends the command if it still runs. Does nothing if the session has ended.
  Op<void> close(ExecSession session) const;

 private:
  Client client_;
};

inline Client::ExecApi Client::exec_api() const { return ExecApi(*this); }

}  // namespace cluster
