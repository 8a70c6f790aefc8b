// The types of the agent's core: its inputs, its effects, and the state that it keeps.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "agentlib/executor/executor_link.hpp"
#include "api/model/fencing.hpp"
#include "api/wire/agent_messages.hpp"
#include "api/wire/agent_problem.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"
#include "runtime/timestamp.hpp"

namespace cluster::agentlib {

using runtime::Timestamp;

// The agent's identity. Its id is created with its directory, and its cluster is that of the first
// master that registered it. It obeys no leader of a term before `term`, the latest that it has
// served.
struct Identity {
  AgentId agent;
  ClusterUid cluster;
  std::uint64_t term = 0;
  friend bool operator==(const Identity&, const Identity&) = default;
};

// A task that the agent may not forget yet. The row is written before the task is launched, and
// each status before it is reported.
struct TaskRow {
  TaskKey key;
  Bytes spec;  // As the framework submitted it; for executors, with the agent's variables.
  TaskStatus status;
  bool kill_requested = false;
  bool ends_with_agent = false;  // Only for the host's own tasks.
  std::uint32_t restarts = 0;    // Restarts in place, including the one that is awaited.
  bool is_restarting = false;    // Its process has ended, and is to be started again.
  WallTime started_at{};         // The first start; kept only if the task has a time limit.
  // The id of the last update that the task's executor has sent; empty: it has sent none.
  std::string executor_update{};
  friend bool operator==(const TaskRow&, const TaskRow&) = default;
};

// The host's own tasks belong to a framework id that no master can use.
inline bool is_hosts(const TaskKey& key) { return key.framework.value() == rules::host_framework; }
inline TaskKey hosts_key(const TaskId& task) {
  return {FrameworkId(std::string(rules::host_framework)), task};
}

// Describes how a task ended, as reported by a launcher.
struct TaskEnd {
  std::optional<TaskExit> exit;  // None: it never ran, or its end was not observed.
  // "" (the task ended by itself or was killed), "launch_failed", "memory_limit", "machine_memory",
  // "supervisor_died" or "machine_restarted"; "new_files" if it is to start again; "files",
  // "result" or "outputs" if something between the stages of a job is wrong; or the agent's problem
  // that prevented the start: see `is_of_agent`.
  std::string reason;
  std::string message;
  std::string data{};  // The result of a task of a job that has succeeded.
  WallTime at{};       // Set if it has ended while no agent ran.
  std::optional<TaskTotals> totals{};
  std::uint64_t outputs_digest = 0;  // See `TaskDigests::outputs`.
  // Compares how the tasks ended. The time and totals differ from run to run.
  friend bool operator==(const TaskEnd& a, const TaskEnd& b) {
    return a.exit == b.exit && a.reason == b.reason && a.message == b.message && a.data == b.data;
  }
};

// True if a launch failed because of the agent and not because of the task: "disk", "supervisor",
// "memory", "scope", "shutdown" or "agent".
bool is_of_agent(std::string_view reason);

// Changes become durable together, in one transaction.
struct PutIdentity {
  Identity identity;
  friend bool operator==(const PutIdentity&, const PutIdentity&) = default;
};
struct PutTask {
  TaskRow row;
  friend bool operator==(const PutTask&, const PutTask&) = default;
};
struct RemoveTask {
  TaskKey key;
  friend bool operator==(const RemoveTask&, const RemoveTask&) = default;
};
using Change = std::variant<PutIdentity, PutTask, RemoveTask>;

// A link is one attempt to talk to a master. Links are numbered, so that a message for one never
// reaches the next.
using LinkId = Id<struct LinkTag>;

struct Dial {
  LinkId link;
  Endpoint master;
  friend bool operator==(const Dial&, const Dial&) = default;
};
struct Hang {  // Closes the link.
  LinkId link;
  friend bool operator==(const Hang&, const Hang&) = default;
};
struct Send {
  LinkId link;
  wire::AgentMessage message;
  friend bool operator==(const Send&, const Send&) = default;
};
struct Launch {
  TaskKey key;
  Bytes spec;
  bool ends_with_agent = false;
  std::uint32_t restarts = 0;  // More than 0: launches it again in its sandbox.
  friend bool operator==(const Launch&, const Launch&) = default;
};
struct Terminate {  // Asks the task to end: SIGTERM.
  TaskKey key;
  friend bool operator==(const Terminate&, const Terminate&) = default;
};
struct Destroy {  // Kills the task and everything that it started: SIGKILL.
  TaskKey key;
  friend bool operator==(const Destroy&, const Destroy&) = default;
};
struct BeginCheck {  // Runs one health check.
  TaskKey key;
  std::uint64_t number = 0;
  HealthCheck check{};
  std::string container{};  // Empty: the task's own command is checked.
  friend bool operator==(const BeginCheck&, const BeginCheck&) = default;
};
struct RestartContainer {  // Ends a sidecar that is not healthy.
  TaskKey key;
  std::string container;
  friend bool operator==(const RestartContainer&, const RestartContainer&) = default;
};
struct GiveSecrets {  // They are in no other effect, so that nobody writes or logs them.
  TaskKey key;
  std::vector<wire::TaskSecret> values;
  friend bool operator==(const GiveSecrets&, const GiveSecrets&) = default;
};
struct AbandonCheck {
  TaskKey key;
  std::uint64_t number = 0;
  friend bool operator==(const AbandonCheck&, const AbandonCheck&) = default;
};
struct Forget {  // Frees what the launcher keeps for an ended task.
  TaskKey key;
  friend bool operator==(const Forget&, const Forget&) = default;
};
// Executors have links of their own, numbered like those to masters.
using ExecutorLinkId = Id<struct ExecutorLinkTag>;

struct ToExecutor {
  ExecutorLinkId link;
  ExecutorEvent event;
  friend bool operator==(const ToExecutor&, const ToExecutor&) = default;
};
struct CloseExecutor {
  ExecutorLinkId link;
  Error why;
  friend bool operator==(const CloseExecutor&, const CloseExecutor&) = default;
};
struct ServeExecutor {  // Opens the socket of an executor whose process runs, or closes it.
  TaskKey executor;
  bool is_running = false;
  friend bool operator==(const ServeExecutor&, const ServeExecutor&) = default;
};
struct LimitExecutor {  // Sets the limits of an executor, which include those of its tasks.
  TaskKey executor;
  Bytes spec;
  Resources for_tasks;  // In addition to the executor's own resources.
  friend bool operator==(const LimitExecutor&, const LimitExecutor&) = default;
};
struct Report {  // Reports the status of one of the host's own tasks to the host.
  TaskStatus status;
  friend bool operator==(const Report&, const Report&) = default;
};
struct GiveVerdict {  // The master has answered a question about somebody's rights.
  wire::AccessVerdict verdict;
  friend bool operator==(const GiveVerdict&, const GiveVerdict&) = default;
};
struct DeleteVolume {  // A persistent volume, with its data.
  std::string volume;
  friend bool operator==(const DeleteVolume&, const DeleteVolume&) = default;
};
struct AttachRelay {  // A client waits at this master.
  Endpoint master;
  std::uint64_t ticket = 0;
  std::optional<Endpoint> home{};  // It passes the session on if `master` cannot be reached.
  friend bool operator==(const AttachRelay&, const AttachRelay&) = default;
};
struct Stopped {
  friend bool operator==(const Stopped&, const Stopped&) = default;
};
using Action =
    std::variant<Dial, Hang, Send, Launch, Terminate, Destroy, BeginCheck, AbandonCheck,
                 RestartContainer, GiveSecrets, Forget, ToExecutor, CloseExecutor, ServeExecutor,
                 LimitExecutor, Report, Stopped, GiveVerdict, DeleteVolume, AttachRelay,
                 wire::DiskWatchList, wire::DiskVerdict, VolumeLease, wire::JobFilesRelease>;

using wire::AgentProblem;

struct Effects {
  std::vector<Action> now;      // Performed immediately.
  std::vector<Change> changes;  // Become durable together, in one transaction.
  std::vector<Action> then;     // Performed once these changes, and all earlier ones, are durable.

  bool empty() const { return now.empty() && changes.empty() && then.empty(); }
};

// True if the ids can be part of a path and fit together into a key of the checkpoint.
bool is_safe(const TaskKey& key);

}  // namespace cluster::agentlib
