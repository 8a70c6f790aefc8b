// Recognizes processes, also after a restart of the agent, of its container or of the machine.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cluster::agentlib {

// Identifies a process, and distinguishes it from later ones with the same number.
struct ProcessMark {
  pid_t pid = 0;
  std::uint64_t start_time = 0;  // In clock ticks since boot.
  std::string boot;              // The kernel's id of this boot.
  std::string pid_space;  // The pid namespace and when its first process started. Empty: unknown.

  friend bool operator==(const ProcessMark&, const ProcessMark&) = default;
};

// Identifies this start of the machine, according to the kernel.
const std::string& boot_id();

ProcessMark mark_of(pid_t pid);          // start_time is 0 if there is no such process.
bool is_alive(const ProcessMark& mark);  // True if the same process exists, even as a zombie.
// False if all processes of the mark's time are dead, because the machine or container was
// restarted.
bool is_of_this_pid_space(const ProcessMark& mark);

// The fields of /proc/<pid>/stat that are needed here.
struct ProcessStat {
  pid_t pid = 0;
  char state = '?';
  pid_t parent = 0;
  pid_t session = 0;
  std::uint64_t start_time = 0;
};
std::optional<ProcessStat> stat_of(pid_t pid);
std::vector<pid_t> all_processes();

// Kills all processes in these cgroups. Returns true if there were none.
bool kill_cgroups(const std::vector<std::string>& directories);
// Kills all descendants of the process, except the caller. It touches no disk.
void kill_descendants(pid_t ancestor);

}  // namespace cluster::agentlib
