// Commands that operators run inside running tasks, and copies of files into and out of them.
// Agents also copy what ended tasks have left for later stages. The messages belong to the admin
// lane of agents (admin_body.hpp).
//
//   client                              agent
//   StartExec     ------------------->  enters the task and starts the command; Done
//   WriteExec     ------------------->  Done, once there is room for more input
//   ReadExec      ------------------->  ExecOutput, once there is output, or after `wait`
//   ControlExec   ------------------->  passes on a signal or the terminal's size; Done
//
// Each message names the command by a random number that the client has chosen. Input and output
// have offsets, so that a request may be sent again after a lost connection.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/exec.hpp"
#include "cluster/fields.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

enum class ExecKind : std::uint8_t {
  command = 0,
  terminal = 1,     // A command with a terminal as its input and output.
  read_files = 2,   // Sends the file or directory `arguments[0]` in the format of file_stream.hpp.
  write_files = 3,  // Receives such a stream, and creates it at `arguments[0]`.
  // Sends what an ended task has left for later stages (TaskSettings::outputs) as such a stream.
  // `arguments[0]` is the id of the task that gets it.
  read_outputs = 4,
  // Runs nothing new, but connects to the task's own command, which gets its input from a client
  // (`TaskSettings::standard_input`) and starts now. Fails with `not_found` until the task is ready
  // for it. Unlike other kinds, it outlives a lost connection for a minute: after StartExec with
  // the same session, the client continues.
  input = 5,
  // The numbers 6 to 10 are retired.
  //
  // Opens a TCP connection as the task would: PORT ADDRESS. Writes why it failed, or nothing. Only
  // for agents that list the feature "network.cluster".
  connect = 11,
  // These are like kinds 0 and 1, but `arguments` begin with a directory and a user.
  command_as = 12,
  terminal_as = 13,
  archive = 14,  // Sends or receives a tar archive: read|stat|extract PATH.
  signal = 15,   // Sends the signal with the number `arguments[0]` to the task's own command.
  // Like `archive`, with further actions: export|extract-as-user PATH.
  archive_as = 16,
  pause = 17,    // pause|resume
  inspect = 18,  // processes|changes. Each field of the output ends with a NUL byte.
  // Sends the outputs and logs of the tasks in `arguments` (agentlib/access/job_file_stream.hpp).
  read_job_files = 19,
  // These are like kinds 12 and 13, but the command gets all capabilities.
  command_privileged = 20,
  terminal_privileged = 21,
};
constexpr ExecKind last_value(ExecKind) { return ExecKind::terminal_privileged; }

using WindowSize = TerminalSize;

struct StartExec {
  std::uint64_t session = 0;
  FrameworkId framework;
  TaskId task;
  ExecKind kind = ExecKind::command;
  std::vector<std::string> arguments{};
  std::vector<std::string> variables{};  // "TERM=xterm", added to the task's environment.
  WindowSize size{};
  std::string container{};  // One of `TaskSettings::containers`. Empty: the task's own command.
  // A copy of job files belongs to no task.
  CLUSTER_FIELDS(session, framework | may_be_empty, task | may_be_empty, kind, arguments, variables,
                 size, container)
  friend bool operator==(const StartExec&, const StartExec&) = default;
};

struct WriteExec {
  std::uint64_t session = 0;
  std::uint64_t offset = 0;  // The offset of `data` in the whole input.
  Bytes data{};
  bool ended = false;  // The input ends after `data`.
  CLUSTER_FIELDS(session, offset, data, ended)
  friend bool operator==(const WriteExec&, const WriteExec&) = default;
};

// Names the end of what the client has received; the agent keeps what comes after it.
struct ReadExec {
  std::uint64_t session = 0;
  std::uint64_t output = 0;
  std::uint64_t error = 0;
  Duration wait{};
  CLUSTER_FIELDS(session, output, error, wait)
  friend bool operator==(const ReadExec&, const ReadExec&) = default;
};

// A message without content only tells the agent that the client is still there.
struct ControlExec {
  std::uint64_t session = 0;
  std::uint8_t signal = 0;  // 0: none.
  WindowSize size{};        // 0: unchanged.
  bool close = false;       // Ends the command if it still runs, and forgets it.
  // Names no command, and needs no right. The response is Done.
  bool probe = false;
  CLUSTER_FIELDS(session, signal, size, close, probe)
  friend bool operator==(const ControlExec&, const ControlExec&) = default;
};

struct ExecOutput {
  Bytes output{};
  Bytes error{};
  bool ended = false;  // The command has ended, and this is the last of its output.
  std::optional<TaskExit> exit{};
  std::string problem{};  // Why the command could not run, or did not end by itself.
  CLUSTER_FIELDS(output, error, ended, exit, problem)
  friend bool operator==(const ExecOutput&, const ExecOutput&) = default;
};

inline RequestDescriptor descriptor_of(const StartExec&) {
  return {.effect = changes_despite_migration(), .permission = for_object(Right::exec)};
}

inline RequestDescriptor descriptor_of(const WriteExec&) {
  return {.effect = changes_despite_migration().unaudited("its start is"),
          .permission = for_object(Right::exec),
          .part_of = "exec"};
}

inline RequestDescriptor descriptor_of(const ReadExec& request) {
  return {.effect = only_reads(),
          .permission = for_object(Right::exec),
          .wait = request.wait,
          .part_of = "exec"};
}

inline RequestDescriptor descriptor_of(const ControlExec&) {
  return {.effect = changes_despite_migration().unaudited("its start is"),
          .permission = for_object(Right::exec),
          .part_of = "exec"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ExecRequests = NamedTypes<Named<"startExec", StartExec>, Named<"writeExec", WriteExec>,
                                Named<"readExec", ReadExec>, Named<"controlExec", ControlExec>>;
using ExecAnswers = NamedTypes<Named<"execOutput", ExecOutput>>;
template <In<ExecRequests, ExecAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
