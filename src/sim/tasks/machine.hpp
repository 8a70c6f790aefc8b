// The processes of tasks on one simulated machine. As with real supervisors, they survive the agent
// and end with the machine.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agentlib/model.hpp"
#include "sim/tasks/checker.hpp"
#include "sim/world.hpp"

namespace cluster::sim {

// Says how a simulated task behaves.
struct TaskPlan {
  Duration prepares{};  // The time until it starts.
  std::string
      fails{};  // Why it can't be started, as in `agentlib::TaskEnd::reason`; empty: it can.
  Duration runs = Duration::max();  // The time until it ends by itself; max: never.
  TaskExit exit{};                  // How it ends then.
  std::string result{};             // It writes this to the file CLUSTER_RESULT.
  // The time from SIGTERM to its end; max: it ignores SIGTERM.
  Duration stops_after = std::chrono::milliseconds(1);
  Duration healthy_for = Duration::max();  // Its health checks fail after this time.
  bool has_outputs = false;                // A power loss empties them unless they were synced.
  bool needs_lease = false;                // The launcher sets it.
};

// `restarts` is 0 for the first run of a task.
using PlanTask = std::function<TaskPlan(const TaskKey&, const Bytes& spec, std::uint32_t restarts)>;

class TaskMachine {
 public:
  TaskMachine(World& world, TaskChecker& checker, PlanTask plan)
      : world_(world), checker_(checker), plan_(std::move(plan)) {}
  TaskMachine(const TaskMachine&) = delete;
  TaskMachine& operator=(const TaskMachine&) = delete;

  // A run of a task, from the start of its supervisor until its files are removed.
  struct Run {
    std::uint64_t number = 0;
    std::uint32_t restarts = 0;
    TaskPlan plan;
    Time started_at{};
    bool is_running = true;
    std::optional<agentlib::TaskEnd> end{};  // None: it runs, or the machine failed.
    bool is_fenced = false;
    bool is_of_earlier_boot = false;
  };

  // Returns what the task would do; nothing happens yet.
  TaskPlan plan(const TaskKey& key, const Bytes& spec, std::uint32_t restarts) const {
    return plan_(key, spec, restarts);
  }
  const Run* find(const TaskKey&) const;
  const std::map<TaskKey, Run>& runs() const { return runs_; }
  bool is_idle() const;  // True if no task runs.

  void start(const TaskKey&, TaskPlan, std::uint32_t restarts);
  void terminate(const TaskKey&);  // SIGTERM
  void destroy(const TaskKey&);    // SIGKILL
  void remove(const TaskKey&);     // Removes the files of a run that has ended.
  void sync_outputs(const TaskKey& key) { unsynced_.erase(key); }
  // The power fails: all processes die at once, and nobody records how they ended. Outputs that
  // were not synced are lost, also those of tasks whose end was recorded.
  void fail();
  // The lease of fencing, in the world's time. It stops tasks whether or not an agent runs.
  void set_lease(const VolumeLease&);
  const VolumeLease& lease() const { return lease_; }

  // The agent's launcher sets this to be told when a task's process has ended.
  std::function<void(const TaskKey&)> on_end;
  // A checker sets this to be told when a task's process starts, and when it ends for any reason.
  std::function<void(const TaskKey&, bool is_running)> on_process;
  // Prepares a task's volumes right before its process starts. Returns why it must not start.
  std::function<std::string(const TaskKey&)> refusal_of_start;
  std::function<std::string()> volume_report;  // Empty: its agent reports no volumes.
  // These problems prevent or impede running tasks on this machine.
  std::vector<agentlib::AgentProblem> problems;
  // If it is set, ended tasks of jobs leave an output or, after a failure, a log until released.
  std::optional<wire::JobFilesQuery> held_files;

 private:
  void end_later(const TaskKey&, Duration after, TaskExit exit);
  void enforce_lease();

  World& world_;
  TaskChecker& checker_;
  const PlanTask plan_;
  std::map<TaskKey, Run> runs_;
  std::set<TaskKey> unsynced_;  // These have succeeded, and their outputs are only in memory.
  std::uint64_t last_number_ = 0;
  VolumeLease lease_;
};

}  // namespace cluster::sim
