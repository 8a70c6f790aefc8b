// The files with which an agent and a task's supervisor communicate, in the task's `run` directory:
//
//   order       what to run; written by the agent
//   supervisor  the supervising process; created exclusively before the task is started: a task
//               with this file is never started again
//   started     the task's own process; exists once exec has succeeded
//   exit        how the task ended; once it exists, everything that the task had started is dead,
//               and all of its output is in its files
//
// None of them waits for the disk. They survive the death of any process, but a crash of the
// machine may lose the latest. The next agent notices the restart of the machine by its boot id,
// and then starts no task that may have run before (recovery.cpp).
//
// A further container of the task has a directory `containers/NAME` with its own `order` and
// `started`.
//
// Space for the last two is reserved before the task starts, so a task that fills the disk still
// has a recorded end.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "agentlib/process/process_mark.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/exit_rules.hpp"

namespace cluster::agentlib {

inline constexpr const char* order_file = "order";
inline constexpr const char* supervisor_file = "supervisor";
inline constexpr const char* started_file = "started";
inline constexpr const char* exit_file = "exit";

// Signals that the agent sends to a supervisor.
extern const int terminate_signal;  // The supervisor asks the task to end: see `stop_signal`.
extern const int destroy_signal;    // The supervisor sends SIGKILL to the task's process group.
// systemd sends this to all processes when it stops the tasks' scope (task_scope.hpp). Programs
// ignore it by default. A supervisor asks its task to end, and kills it after its grace period.
extern const int shutdown_signal;

// `cluster-supervisor hold` writes these to its standard output.
inline constexpr char scope_is_held = 'h';
inline constexpr char scope_is_stopping = 's';

// The supervisor's answer to the agent, which checks the files in any case. `no_process`: the
// machine allows no further process.
enum SupervisorAnswer : unsigned char {
  ready = 0,
  no_process = 1,
  no_order = 2,
  taken = 3,
  no_disk = 4
};

// The directory with the order of a container; `run` itself for the task's own command.
inline std::string container_directory(const std::string& run, const std::string& name) {
  return name.empty() ? run : run + "/containers/" + name;
}

// Says where a program finds the value of a secret.
struct SecretPlace {
  std::string name{};      // "web/db-password"
  std::string variable{};  // Empty: none.
  std::string file{};      // Its path in the container; empty: none.
  std::string value{};     // Never written to a file: the supervisor gets it through its memory.
  std::string mode{};      // That of the file, in octal; empty: 0400.
  friend bool operator==(const SecretPlace&, const SecretPlace&) = default;
};

// A container that is started before the task's own command.
struct OrderedContainer {
  std::string name{};
  bool is_init = false;  // Must succeed before the next one starts. False: a sidecar.
  bool is_essential = false;
  bool ignores_exit = false;
  ExitRule exit_rule{};
  friend bool operator==(const OrderedContainer&, const OrderedContainer&) = default;
};

// How much of each of its outputs is kept: see output_parts.hpp.
struct OutputLimit {
  std::uint64_t file_bytes_max = 0;  // 0: one file without a limit.
  std::uint32_t files_max = 0;
  bool awaits_reader = false;  // The beginning is held for a reader that has not attached yet.
  friend bool operator==(const OutputLimit&, const OutputLimit&) = default;
};

// The input of the task's command. `pipe` and `terminal` come from a client: the command starts
// once the agent has connected it (access/input_socket.hpp), and ends with that connection.
enum class OrderedInput { none, pipe, terminal, open_pipe, open_terminal };

inline constexpr const char* builtin_pause = "pause";

// The part of a task's class that its processes inherit. Setting it needs no privilege.
struct ProcessPriority {
  static constexpr int io_low = (2 << 13) | 7;  // These are values of ioprio_set(2).
  static constexpr int io_idle = 3 << 13;

  int oom_score = 300;   // For oom_score_adj. Any task is a better victim than the agent.
  int io = 0;            // 0: that of the agent.
  bool is_idle = false;  // SCHED_IDLE replaces an idle cgroup.
  friend bool operator==(const ProcessPriority&, const ProcessPriority&) = default;
};

struct LaunchOrder {
  std::string sandbox;
  std::vector<std::string> arguments;
  std::vector<std::string> environment;  // "NAME=value"
  std::vector<std::string> cgroups;      // Directories of the groups that the task enters.
  // The file in which the kernel counts "oom_kill"; empty: none.
  std::string oom_file;
  // A file that the agent keeps locked: the task is destroyed once it is unlocked.
  std::string life;
  std::vector<std::string> supervisor_cgroups;  // Groups that the supervisor enters if it may.
  std::vector<std::string>
      agent_cgroups;  // Removed after the task's own, where they are empty then.
  // How the task is isolated. None: it is a plain process of the agent's user.
  std::optional<ContainerPlan> container;
  std::vector<SecretPlace> secrets{};
  // The task's main process gets this signal when it is to end. 0: its group gets SIGTERM.
  int stop_signal = 0;

  // The task's further containers, in the order of their start.
  std::vector<OrderedContainer> containers{};
  // The time that programs have to end after the supervisor has asked them to.
  std::uint32_t stop_grace_ms = 0;
  // Memory volumes that all containers share. Their targets are directories of the machine, which
  // the containers mount.
  std::vector<MountPlan> shared_memory{};

  OutputLimit output{};
  OrderedInput input = OrderedInput::none;
  bool is_builtin = false;  // The only argument is `builtin_pause`, or a line to print.
  ProcessPriority priority{};
  std::string lease{};  // The task is stopped when the lease in this file expires (lease_file.hpp).

  friend bool operator==(const LaunchOrder&, const LaunchOrder&) = default;
};

// Says whether the kernel killed a part of a task because memory ran out, and which limit was
// reached.
enum class OutOfMemory {
  no,
  own_limit,  // The task's own limit.
  // The machine's memory, or the limit of a group around the agent. The task was within its own
  // limit.
  machine,
};

// The agent writes the number of the task's OOM kills to this file whenever it sees a new one.
inline constexpr const char* reported_oom_kills_file = "oom_kills";

// Reads `LaunchOrder::oom_file`. Returns 0 if there is none.
std::uint32_t count_oom_kills(const std::string& oom_file);

// True if the command may start long after its supervisor.
inline bool starts_later(const LaunchOrder& order) {
  return !order.containers.empty() || order.input == OrderedInput::pipe ||
         order.input == OrderedInput::terminal;
}

// Returns the process of the order's command. `first` is the one that the supervisor has started.
pid_t command_process(const LaunchOrder& order, pid_t first);

struct ExitRecord {
  enum class Kind { exited, signaled, launch_failed };
  Kind kind = Kind::exited;
  int number = 0;  // Exit code, signal, or errno.
  OutOfMemory memory = OutOfMemory::no;
  std::string message{};  // For a failed launch, or with a `reason`.
  // "container_failed": a container ended the task. "input_closed": its client has left.
  std::string reason{};
  // For a launch that failed through no fault of the task: "disk", "memory" or "agent".
  std::string agent_problem{};
  // The supervisor was asked to stop the task. Unless the agent asked, the machine was shutting
  // down.
  bool was_stopped = false;
  std::uint64_t memory_peak_bytes = 0;  // 0: the task was not measured.
  std::uint64_t cpu_microseconds = 0;
  std::uint32_t oom_kills = 0;

  friend bool operator==(const ExitRecord&, const ExitRecord&) = default;
};

// Strings in these records must not contain a NUL byte.
std::string encode(const LaunchOrder&);
std::string encode(const ProcessMark&);
std::string encode(const ExitRecord&);
std::optional<LaunchOrder> decode_order(std::string_view);
std::optional<ProcessMark> decode_mark(std::string_view);
std::optional<ExitRecord> decode_exit(std::string_view);

// The values of secrets by their names, as the agent passes them to a supervisor.
using SecretTexts = std::map<std::string, std::string>;
std::string encode(const SecretTexts&);
SecretTexts decode_secrets(std::string_view);
// The descriptor of the memory from which a supervisor that was started on its own reads them.
inline constexpr int secrets_file = 3;
// The descriptor on which `cluster-supervisor serve` gets its requests (supervisor_server.hpp).
inline constexpr int requests_file = 3;

// True if another process has locked the file. A fork of that process does not keep the lock.
bool is_locked(int file);

}  // namespace cluster::agentlib
