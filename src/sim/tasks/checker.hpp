// Checks what must hold for the tasks of a simulated cluster, whatever fails:
//
//   1. All masters compute the same state from the same entries.
//   2. A task is started at most once for each committed launch, and never before that.
//   3. A task ends exactly once. Unless its agent was lost, its process has ended by then, and no
//      other one is started later. The recorded end is the one that the process had.
//   4. A framework is told what the state says. The updates of a task arrive in order, and nothing
//      follows the end.
//   5. A role never uses more than its limit.
//   6. Batches follow their conditions (batches.hpp).
//   7. Rule 2 also holds with cloned agents, and for the jobs in a backup that is restored.
//   8. If agents are only cut off all together, they lose no tasks. A single agent does, but those
//      of jobs are not killed when it returns.
//   9. The event history counts each failure once, and kills have a cause (history_rules.hpp).
//  10. The indexes of the state have what a scan of its tables finds.
//  11. The outputs of a finished task survive a power loss.
//
// The checker learns of entries as soon as the first master has applied them.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/commands.hpp"
#include "cluster/logger.hpp"
#include "master/state/cluster_state.hpp"
#include "sim/tasks/batches.hpp"
#include "sim/tasks/history_rules.hpp"

namespace cluster::sim {

class TaskChecker {
 public:
  // The logger gets the launches and ends that are committed, and those of processes.
  explicit TaskChecker(Logger logger = {}) : logger_(std::move(logger)) {}

  // Returns the first violation as a sentence, or none.
  const std::optional<std::string>& violation() const { return violation_; }
  void violated(std::string what) {
    if (!violation_) violation_ = std::move(what);
  }

  // A master has applied an entry. `state` includes it, and no later one.
  void on_entry(Position, const std::vector<ClusterEvent>&, const ClusterState& state);
  void on_process_started(const TaskKey&, std::uint32_t restarts);
  void on_process_ended(const TaskKey&, std::optional<TaskExit>);
  void on_outputs_lost(const TaskKey&);
  // A framework's handler gets an update. `client` is another number for each `Scheduler`.
  void on_update(const FrameworkId&, std::uint64_t client, const TaskStatus&);

  // The masters return to the entries that `backup`, an earlier copy of this checker, had seen.
  void on_restore(const TaskChecker& backup);
  // Switches rule 8 on or off.
  void expect_survival(bool is_expected) { expects_survival_ = is_expected; }
  bool expects_survival() const { return expects_survival_; }
  std::uint64_t resumed() const { return resumed_.size(); }

  // True if the task has a process now, whatever anybody knows of it.
  bool is_running(const TaskKey& key) const {
    const auto life = lives_.find(key);
    return life != lives_.end() && life->second.is_running;
  }
  // True between the task's committed launch and its committed end.
  bool is_open(const TaskKey& key) const { return lives_.contains(key) && lives_.at(key).is_open; }
  const Logger& logger() const { return logger_; }
  BatchRules& batches() { return batches_; }
  std::uint64_t ended() const { return ended_; }      // The number of committed ends.
  std::uint64_t evicted() const { return evicted_; }  // These tasks made room for others.
  Position newest() const { return newest_; }         // The last entry that any master has applied.

 private:
  struct Life {
    std::uint32_t launches = 0;  // Committed ones.
    std::uint32_t starts = 0;
    bool is_open = false;     // Between the committed launch and the committed end.
    bool is_running = false;  // It has a process.
    bool has_lost_outputs = false;
    std::optional<TaskExit> exit;
    TaskStatus end;  // The committed end.
    // The framework was told this last.
    std::uint64_t client = 0;
    std::uint64_t shown = 0;
    bool is_over = false;
    JobId job;
    bool is_forgotten = false;  // It was launched after the backup that was restored.
    bool is_ambiguous = false;  // So was its job, and a new job may use the same ids.
  };

  void launched(const TaskKey&, const JobId&);
  void reopened(const TaskKey&);
  void ended(const TaskKey&, const ClusterState&);
  void check_outputs(const TaskKey&, const Life&);
  void check_limits(const ClusterState&);

  const Logger logger_;
  std::optional<std::string> violation_;
  std::map<Position, std::array<std::uint64_t, 2>> digests_;
  Position newest_;
  std::map<TaskKey, Life> lives_;
  BatchRules batches_;
  HistoryRules history_;
  std::uint64_t ended_ = 0;
  std::uint64_t evicted_ = 0;
  std::set<TaskKey> resumed_;
  std::set<JobId> jobs_;
  bool expects_survival_ = false;
};

std::string name_of(const TaskKey&);  // "task t1 of framework f"

}  // namespace cluster::sim
