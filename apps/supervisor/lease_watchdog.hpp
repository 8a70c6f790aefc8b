// A child process of the supervisor that kills the task when its lease ends.
//
// The supervisor writes the task's output and its own records, so a disk that hangs blocks it. The
// watchdog's thread that kills touches no disk. Another thread reads the lease; if that one blocks,
// the last known deadline stays.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <string>
#include <vector>

#include "agentlib/process/lease_file.hpp"

class LeaseWatchdog {
 public:
  LeaseWatchdog() = default;
  LeaseWatchdog(const LeaseWatchdog&) = delete;
  ~LeaseWatchdog();

  // Starts the process unless it runs. It kills everything in `cgroups` and all other descendants
  // of this process, and ends with this process.
  void start(const std::string& lease_path, cluster::Time kill_at,
             const std::vector<std::string>& cgroups);
  void on_reaped(pid_t process) { process_ = process == process_ ? 0 : process_; }
  bool has_killed() const { return has_killed_ != nullptr && *has_killed_; }

 private:
  pid_t process_ = 0;
  std::atomic<bool>* has_killed_ = nullptr;  // In memory that both processes share.
};
