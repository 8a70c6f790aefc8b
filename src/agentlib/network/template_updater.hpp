// Makes the configuration files of running tasks again when the instances of services change, and
// tells the tasks.
//
// Everything is in files of the agent's directory, so an agent that starts again goes on with the
// tasks of the one before. Blocks, so use it on a background thread.
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agentlib/process/process_mark.hpp"
#include "agentlib/process/run_files.hpp"
#include "agentlib/templates/service_files.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/logger.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

class TemplateUpdater {
 public:
  TemplateUpdater(std::string agent_directory, Logger logger);

  // Returns false if something remains to be done: then call it again after some seconds, with no
  // further changes.
  bool apply(const wire::InstanceRows& instances);

 private:
  using Clock = std::chrono::steady_clock;
  struct Ending {  // A task that is to start again.
    ProcessMark supervisor;
    Clock::time_point destroy_at;
  };
  struct Signal {
    std::string run;
    int number = 0;
    auto operator<=>(const Signal&) const = default;
  };

  void update(const std::string& run);
  void restart(const std::string& run, const LaunchOrder& order, const std::string& why);
  void send_signals();
  void end_tasks();

  const std::string directory_;
  const Logger logger_;
  ServiceFiles services_;
  Clock::time_point readers_until_{};      // The present update waits this long for readers.
  bool has_unwritten_ = false;             // The disk has refused a task's file.
  std::set<Signal> signals_;               // The programs do not wait for them yet.
  std::map<std::string, Ending> endings_;  // By the run directories.
};

}  // namespace cluster::agentlib
