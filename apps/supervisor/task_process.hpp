// Prepares the process of a task between fork and exec, for plain tasks and for containers.
#pragma once

#include <sys/ioctl.h>
#include <sys/types.h>

#include <string>

#include "agentlib/process/run_files.hpp"
#include "launch_report.hpp"

// The input of a task's command.
struct InputFiles {
  int pipe = -1;  // -1: nothing.
  // A socket to the agent. Unless it is -1, the command gets a terminal as all its standard files,
  // and the agent the other end of it.
  int terminal_link = -1;
  winsize size{};
};

struct StandardFiles {
  int output = -1;  // The ends of the pipes that the command writes to.
  int error = -1;
  InputFiles input{};
};

// Moves this process into a cgroup. Returns false and sets errno if that fails.
bool enter_cgroup(const std::string& directory);

// Enters the task's cgroups and takes the priorities of its class.
void enter_task_groups(const cluster::agentlib::LaunchOrder& order, const LaunchReport& report);

// Makes the pipes the standard files of this process. Its input is /dev/null if it has no pipe.
void open_standard_files(const StandardFiles& files, const LaunchReport& report);

// Replaces this process by the task's command, with its environment, its terminal if it gets one,
// and all signals unblocked.
[[noreturn]] void run_command(const cluster::agentlib::LaunchOrder& order, const InputFiles& input,
                              const LaunchReport& report);

// Starts a task without a container: as the agent's user, in its sandbox. Returns its process once
// the command runs or has failed to, which it reports; or -1 and sets errno.
pid_t start_plain_task(const cluster::agentlib::LaunchOrder& order, const StandardFiles& files,
                       const LaunchReport& report);
