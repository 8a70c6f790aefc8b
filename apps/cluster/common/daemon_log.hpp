// The log of a daemon. Its standard error may be a file on a hung disk, or a pipe that nobody
// reads, and the node must still report that disk and kill tasks. So another thread writes it.
#pragma once

#include <memory>
#include <string>

#include "cluster/logger.hpp"

namespace cluster::app {

// Returns "2026-01-31T12:00:00.123Z info master became leader term=3" and a line break.
std::string timed_text(const LogLine&);

class DaemonLog final : public LogSink {
 public:
  DaemonLog();  // Starts a thread, so create it after a `SignalWait`.
  DaemonLog(const DaemonLog&) = delete;
  DaemonLog& operator=(const DaemonLog&) = delete;
  ~DaemonLog() override;  // Calls `flush`.

  // Never waits. Lines are dropped and counted while megabytes of them are unwritten.
  void write(const LogLine&) override;
  void flush();  // Waits until all lines are written, for a few seconds at most.

 private:
  struct Queue;
  const std::shared_ptr<Queue> queue_;  // The thread shares it, because it may never return.
};

}  // namespace cluster::app
