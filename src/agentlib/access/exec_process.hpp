// Starts `cluster-supervisor exec`, which runs a command inside a task, or connects to the input of
// the task's own command (exec_link.hpp).
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "api/model/task_key.hpp"
#include "api/wire/exec_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// Describes a command to run inside a task.
struct TaskEntry {
  std::uint64_t session = 0;  // A random number that identifies the command.
  TaskKey task{};
  std::string way{};  // One of the ways in exec_link.hpp.
  std::vector<std::string> arguments{};
  std::vector<std::string> variables{};  // "NAME=VALUE", before the task's own.
  wire::WindowSize size{};
  std::string container{};  // One of the task's containers. Empty: its own command.
  // A health check or a copy for a later stage, which operators' commands need not wait for.
  bool is_check = false;
  bool has_share = false;  // It counts for the owner of the task (slot_shares.hpp).
  int input_file = -1;     // The command reads this descriptor instead of a pipe.
};

// The agent's ends of the command's link, input and output. -1: closed, or not there yet.
struct ExecProcess {
  pid_t supervisor = 0;  // 0: none of its own.
  int link = -1;
  int input = -1;
  int output = -1;
  int error = -1;
};

Result<ExecProcess> start_exec(const std::string& supervisor, const std::string& run_directory,
                               const TaskEntry& entry);

// Fails with `not_found` while the task's supervisor does not wait for its input.
Result<ExecProcess> connect_input(const std::string& run_directory, wire::WindowSize size);

}  // namespace cluster::agentlib
