// The process launcher's operations on one task: composes its order, starts its supervisor, reads
// how it ended, and kills what a dead supervisor left. Any single thread may use them; none blocks
// for long.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "agentlib/limits/cgroup.hpp"
#include "agentlib/model.hpp"
#include "agentlib/process/run_files.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

// Returns what a task should run: its command with an environment of PATH, HOME, CLUSTER_* and its
// own variables. Fails with `invalid_argument` if the system can't represent it.
Result<LaunchOrder> make_order(const TaskKey& key, const AgentId& agent, const TaskSpec& spec,
                               const std::string& sandbox);

// Returns a name for the task's cgroups that is unique and short enough for a directory.
std::string cgroup_name(const TaskKey& key);

// Writes the order to the run directory. The orders of its containers are there already; they get
// the same cgroups and limit of output. Returns 0 or an errno.
int write_orders(const std::string& run_directory, const LaunchOrder& order);

// Starts the program `supervisor` without our descriptors, environment and signals. All signals are
// blocked. Its descriptor 3 is a copy of `file`; -1: it has none.
Result<pid_t> spawn_supervisor(const std::string& supervisor, std::vector<std::string> arguments,
                               int file);

// Writes the values of secrets to memory, for a supervisor. Returns no file if there are none.
Result<OwnedFile> hold_secrets(const SecretTexts& secrets);

// Starts `supervisor` on a run directory, and gives it the values of the task's secrets. The
// returned process ends once the task runs or has failed to start; with containers, it ends as soon
// as the supervisor can be signalled. `SupervisorServer` does the same faster.
Result<pid_t> start_supervisor(const std::string& supervisor, const std::string& run_directory,
                               const SecretTexts& secrets = {});

// Returns a descriptor that becomes readable when the process ends; -1 if there is no such process.
int open_pidfd(pid_t pid);
void send_signal(int pidfd, int number);

std::optional<LaunchOrder> read_order(const std::string& run_directory);
std::optional<ProcessMark> read_mark(const std::string& run_directory, const char* file);
// Returns when the plugins of its network ran, if it has one.
std::optional<wire::TaskSpan> read_network_stage(const std::string& run_directory);
// Returns none if no end is recorded.
std::optional<TaskEnd> read_end(const std::string& run_directory);
// Returns when the supervisor recorded the end, or no time if it has not.
WallTime time_of_end(const std::string& run_directory);
// The two steps of `read_end`.
std::optional<ExitRecord> read_exit(const std::string& run_directory);
std::optional<TaskEnd> to_task_end(std::optional<ExitRecord> record, bool is_of_job = false);

// Call it if the supervisor died before its task: kills the task's processes, which it finds by
// their cgroups, their session, and the sandbox in their environment. Also disconnects its network.
void kill_leftovers(const std::string& run_directory, const std::string& sandbox,
                    const TaskCgroup& cgroup);

}  // namespace cluster::agentlib
