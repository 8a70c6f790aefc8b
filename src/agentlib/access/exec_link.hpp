// The socket between an agent and `cluster-supervisor exec`, which runs one command inside a task.
//
// The agent sends single bytes: the numbers of signals for the command. When it closes the socket,
// the command ends. The supervisor sends ExecReport messages; the last one says how the command
// ended.
//
// A task whose own command gets its input from a client (`LaunchOrder::input`) has such a socket
// too. Its supervisor listens at it (input_socket.hpp), and starts the command once the agent has
// sent an InputRequest.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>

namespace cluster::agentlib {

inline constexpr int exec_link_file = 3;  // The socket's descriptor in the supervisor.

struct ExecReport {
  enum Kind : std::int32_t {
    terminal,    // Comes with the descriptor of the command's terminal.
    exited,      // `number` is the exit code.
    signaled,    // `number` is the signal.
    failed,      // It could not be started; `message` says why, `number` is an errno.
    task_ended,  // It was killed because its task had ended.
    input,       // Comes with the descriptor that the command's input is written to.
  };
  Kind kind = exited;
  std::int32_t number = 0;
  char message[504] = {};
};

// The first message to the supervisor of a task that waits for its input.
struct InputRequest {
  std::uint16_t rows = 0;  // The terminal's size, if the task wants one; 0: not known.
  std::uint16_t columns = 0;
};

// A later message of this one byte ends an open input for all clients.
inline constexpr std::uint8_t end_of_input_mark = 0;

// The ways to enter a task: the second argument of `cluster-supervisor exec`. The first four run as
// the task's user inside its container.
inline constexpr const char* exec_command = "command";
inline constexpr const char* exec_terminal = "terminal";
inline constexpr const char* exec_read_files = "read";
inline constexpr const char* exec_write_files = "write";
// These are like the first two: DIRECTORY USER COMMAND... "." and "" mean those of the task.
inline constexpr const char* exec_command_as = "command-as";
inline constexpr const char* exec_terminal_as = "terminal-as";
// These have the same arguments, and give the command all capabilities.
inline constexpr const char* exec_command_privileged = "command-privileged";
inline constexpr const char* exec_terminal_privileged = "terminal-privileged";
inline constexpr const char* exec_archive = "archive";  // read|export|stat|extract[-as-user] PATH
inline constexpr const char* exec_signal = "signal";    // NUMBER, for the task's own command
inline constexpr const char* exec_pause = "pause";      // pause|resume
inline constexpr const char* exec_inspect = "inspect";  // processes|changes
// As `exec_command`, but $(NAME) in the arguments is replaced as in the task's own command.
inline constexpr const char* exec_check_command = "check";
// Sends what an ended task has left for later stages (stage_outputs.hpp). It enters no task.
inline constexpr const char* exec_read_outputs = "outputs";
inline constexpr const char* exec_read_sandbox = "sandbox";      // One path of an ended task.
inline constexpr const char* exec_read_job_files = "job-files";  // DIRECTORY ARCHIVE TASK...
// These enter no task either: VOLUME is the path of a persistent volume.
inline constexpr const char* exec_read_volume = "read-volume";      // VOLUME
inline constexpr const char* exec_unpack_volume = "unpack-volume";  // NEW_DIRECTORY
// Pauses the tasks with these run directories, prints a line, and resumes them at the end of its
// input, or when no input has come for half a minute. It succeeds if they were paused throughout.
inline constexpr const char* exec_pause_volume = "pause-volume";  // RUN...
// Not for the supervisor's `exec`: connects to the input of the task's own command.
inline constexpr const char* exec_input = "input";
// The checks only enter the task's network. They succeed with exit code 0, and otherwise print why.
inline constexpr const char* exec_connect = "connect";  // PORT ADDRESS, as a client in the task
inline constexpr const char* exec_tcp = "tcp";          // PORT
inline constexpr const char* exec_http = "http";        // PORT PATH
inline constexpr const char* exec_https = "https";      // PORT PATH

}  // namespace cluster::agentlib
