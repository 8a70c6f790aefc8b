// Measures what running tasks use. It reads a task's cgroups, and /proc for what they do not tell
// or if there are none. That takes some 50 us for each task.
//
// Only one thread may use it at a time.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "api/model/task_key.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

struct OpenTask {
  TaskKey key;
  Bytes spec;
};

class UsageReader {
 public:
  explicit UsageReader(std::string agent_directory) : directory_(std::move(agent_directory)) {}

  // Leaves out the tasks that have no process.
  std::vector<TaskUsage> read(const std::vector<OpenTask>& tasks);
  // Takes a result of the last `read`.
  bool is_best_effort(const TaskUsage& usage) const {
    return runs_.at({usage.framework, usage.task}).is_best_effort;
  }

 private:
  // These values stay the same while the task's process runs.
  struct Run {
    std::string mark;  // Its supervisor's mark identifies this run of the task.
    pid_t supervisor = 0;
    pid_t first = 0;       // The task's own process.
    std::string group;     // A cgroup that has all of its processes; empty: none.
    std::string times;     // The cgroup that counts processor time; empty: none.
    std::string throttle;  // These may be the same, or empty.
    std::string memory;
    bool has_network = false;
    bool is_best_effort = false;
    TaskUsage usage;  // As measured last.
  };
  using Children = std::multimap<pid_t, pid_t>;

  bool find(const OpenTask& task, Run& run) const;
  static void take_groups(const std::vector<std::string>& groups, Run& run);
  std::vector<pid_t> processes_of(const Run& run);
  static void read_processes(const std::vector<pid_t>& processes, const Run& run, TaskUsage& usage);
  static void read_groups(const Run& run, TaskUsage& usage);

  const std::string directory_;
  std::map<TaskKey, Run> runs_;
  Children children_;  // All processes of the machine by their parents, for tasks without cgroups.
};

}  // namespace cluster::agentlib
