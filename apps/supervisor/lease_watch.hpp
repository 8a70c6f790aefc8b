// Follows the lease of a task that writes to a volume (api/model/fencing.hpp), or runs a piece of
// shared work.
#pragma once

#include <string>
#include <vector>

#include "agentlib/process/lease_file.hpp"
#include "lease_watchdog.hpp"

class LeaseWatch {
 public:
  // An empty path: the task needs no lease. `cgroups` are the task's.
  LeaseWatch(std::string path, std::vector<std::string> cgroups);

  // Returns `terminate_signal` once the lease has expired, and `destroy_signal` after the grace
  // period, each only once. Otherwise returns 0. The task dies then even if this is not called.
  int take_due_signal();
  // No renewal undoes this.
  bool has_expired() const { return has_expired_ || watchdog_.has_killed(); }
  int pause_ms() const;  // The time until the next call; -1: never.
  void on_reaped(pid_t process) { watchdog_.on_reaped(process); }

 private:
  std::string path_;
  const std::vector<std::string> cgroups_;
  cluster::VolumeLease lease_;
  cluster::Time read_at_{};
  bool has_expired_ = false;
  LeaseWatchdog watchdog_;
};
