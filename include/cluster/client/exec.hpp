// The records with which a `Client` (cluster/client.hpp) runs commands inside running tasks. A
// command runs as the task's user, in its container, directory, environment and limits.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct ExecOptions {
  Bytes input{};
  std::map<std::string, std::string> environment{};  // Is added to that of the task.
  std::string container{};  // One of the task's containers. Default: its own command.
  std::uint64_t output_size_max = 64 << 20;  // More output ends the command, and the call fails.
  CLUSTER_FIELDS(input, environment, container, output_size_max)
};

struct ExecResult {
  Bytes output{};
  Bytes error{};  // The standard error.
  TaskExit exit{};
  CLUSTER_FIELDS(output, error, exit)
};

// The size of a terminal in characters. 0: it is not known.
struct TerminalSize {
  std::uint16_t rows = 0;
  std::uint16_t columns = 0;
  CLUSTER_FIELDS(rows, columns)
  friend bool operator==(const TerminalSize&, const TerminalSize&) = default;
};

struct StartExecOptions {
  bool terminal = false;  // Gives the command a terminal, which merges its two output streams.
  TerminalSize size{};
  std::map<std::string, std::string> environment{};  // Is added to that of the task.
  std::string container{};  // One of the task's containers. Default: its own command.
  std::string user{};       // "name", "id" or "id:group" of the task's image. Default: the task's.
  std::string directory{};  // The working directory. Default: the task's.
  // The command gets all capabilities. It needs the right `host`, and an image that is not
  // confined.
  bool privileged = false;
  CLUSTER_FIELDS(terminal, size, environment, container, user, directory, privileged)
};

struct TaskArchiveOptions {
  bool extract = false;      // Extracts the session's input in the directory at the path.
  bool header_only = false;  // Writes only the tar header of the path itself.
  std::string container{};   // One of the task's containers. Default: its own command.
  bool as_user = false;      // With `extract`: the files belong to the task's user.
  bool skip_mounts = false;  // Omits the contents of volumes and other mounts below the path.
  CLUSTER_FIELDS(extract, header_only, container, as_user, skip_mounts)
};

// The ids are those inside the task.
struct ProcessInfo {
  std::uint32_t pid = 0;
  std::uint32_t parent = 0;
  std::uint32_t user = 0;
  Duration cpu_time{};
  Bytes command{};  // Its arguments, separated by spaces.
  CLUSTER_FIELDS(pid, parent, user, cpu_time, command)
};

struct FileChange {
  Bytes path{};
  std::string kind{};  // "added", "changed" or "deleted".
  CLUSTER_FIELDS(path, kind)
};

struct AttachOptions {
  TerminalSize size{};  // For a task that has a terminal.
  CLUSTER_FIELDS(size)
};

// Names a running command. Only the client that has started it, and its copies, can use it.
struct ExecSession {
  std::string id{};
  std::string task{};
  CLUSTER_FIELDS(id, task)
};

struct ExecEvent {
  Bytes output{};
  Bytes error{};                   // The standard error.
  bool has_ended = false;          // This is the last event.
  std::optional<TaskExit> exit{};  // How the command has ended, if that is known.
  // In the last event: why the command could not run, or did not end by itself. In others: a
  // warning.
  std::string message{};
  TypedReason detail{};  // Restates the last message for programs.
  CLUSTER_FIELDS(output, error, has_ended, exit, message, detail)
};

}  // namespace cluster
