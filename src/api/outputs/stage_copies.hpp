// Copies what tasks of earlier stages have left into the sandbox of a new task
// (TaskSettings::files_from).
//
// The agent that has the files sends them as a stream (file_stream.hpp), which is never held
// in memory as a whole. If it is this agent, it answers itself.
//
// Threads: all functions may be called from any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "api/admin/agent_target.hpp"
#include "api/model/task_key.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/exec_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "base/files/file_stream.hpp"
#include "cluster/agent_extensions.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

// Sends a request to another agent; none: to this agent. Returns at once. `on_answer`
// may be called on any thread, and never is if this agent ends before.
using AskAgent =
    std::function<void(const std::optional<admin::AgentTarget>& agent, wire::AdminBody request,
                       std::function<void(Result<wire::AdminBody>)> on_answer)>;

// The same for the leading master.
using AskMasters = std::function<void(wire::AdminBody request,
                                      std::function<void(Result<wire::AdminBody>)> on_answer)>;

struct FilePull {
  std::optional<admin::AgentTarget> agent{};  // None: this agent has the files.
  wire::StartExec start{};                    // It needs no session.
  // Reads the stream on a thread of its own. Returns false if the files are not complete.
  std::function<bool(int in, const Complaint&)> receive{};
  // It gets the number of bytes so far before each part is passed on. An error ends the copy.
  std::function<Result<void>(std::uint64_t received)> check{};
};

// Makes one attempt to copy a stream of files from an agent. On return, `receive` has ended.
Result<void> pull_files(const AskAgent&, const FilePull&, const std::stop_token& cancel);

struct StageCopyOptions {
  // True if this agent has the files of a task. None: a client copies the files.
  std::function<bool(const TaskKey&)> has_outputs{};
  AskAgent ask{};                   // None: only for tests without such files.
  std::function<bool()> is_full{};  // True if the disk has no room for more.
  // How long to try again without any progress.
  std::chrono::steady_clock::duration patience = std::chrono::minutes(5);
  // The first pause before that. It doubles up to ten times as much.
  std::chrono::steady_clock::duration pause = std::chrono::seconds(1);
  AskMasters ask_masters{};     // None: there are no masters.
  bool needs_agent_id = false;  // The certificates of other agents have no addresses.
};

struct StageCopyRequest {
  TaskKey task{};               // The new task.
  std::string sandbox{};        // Its sandbox.
  std::uint64_t bytes_max = 0;  // 0: no limit.
};

// Tries again while the other agent cannot be reached, until the masters give up on it. Fails with
// `disk_full` if there is no room, and otherwise with an error that names the task and its agent.
Result<void> copy_stage_files(const StageCopyOptions& options, const StageCopyRequest& request,
                              const StageFiles& from, const PrepareCall& call);

// Returns all parts of an input together.
Result<std::string> read_task_input(const AskMasters&, wire::ReadTaskInput,
                                    const std::stop_token& cancel);

}  // namespace cluster::agentlib
