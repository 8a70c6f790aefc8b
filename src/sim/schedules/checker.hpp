// Checks what docs/applications/batch.md promises about schedules, whatever fails. It computes
// itself when a schedule is due, and sees only what the state shows:
//
//   1. Each time has a run, or the schedule says why there is none, and its settings allow that.
//   2. No time has two runs, and a run begins beside another one only with overlap = "allow".
//   3. A run is what its schedule describes, and knows its time.
//   4. While nothing fails, all this happens at the right time.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/model/schedule.hpp"
#include "master/state/cluster_state.hpp"
#include "sim/coverage.hpp"
#include "sim/tasks/checker.hpp"
#include "sim/world.hpp"

namespace cluster::sim {

class ScheduleChecker {
 public:
  // Reports to `tasks`.
  ScheduleChecker(const World& world, TaskChecker& tasks, Coverage& coverage)
      : world_(world), tasks_(tasks), coverage_(coverage) {}

  // A master has applied an entry. `now` is what a right clock shows.
  void on_entry(Position, const std::vector<ClusterEvent>&, const ClusterState&, WallTime now);

  // An operator wants this run to begin now.
  void on_request(const JobId& run) { requested_.insert(run); }

  // From now on, nothing fails, and all clocks are right.
  void begin_calm(WallTime now);
  // Returns what was due since then and has not begun; empty: nothing.
  std::string check(WallTime now) const;

 private:
  struct Schedule {
    ScheduleRecord record;
    std::set<JobId> runs;  // They go on.
    // These go on again, because an operator wanted that, or are those of a removed schedule.
    std::set<JobId> retried;
    std::map<JobId, WallTime> cleaning;  // Stopped runs, and when their current step began.
    Time cleaned_at{};
    Time idle_since{};  // If `runs` is empty.
    // Runs went on after the last change of the record, so the leader may have seen them when it
    // proposed the next one.
    bool was_busy = false;
    WallTime calm_after{};  // The rule 4 applies to later times.
  };
  // How a leader dealt with some times.
  struct Change {
    const ScheduleRecord& before;
    const std::vector<const JobRecord*>& begun;
    std::vector<WallTime> passed{};  // Times since the last one that was dealt with.
    std::vector<WallTime> due{};     // These, and those that have waited.
  };

  void on_job(const JobId&, const ClusterState&);
  void on_record(Schedule&, const ScheduleRecord& after, const std::vector<const JobRecord*>& begun,
                 WallTime now);
  void on_times(const Schedule&, const ScheduleRecord& before,
                const std::vector<const JobRecord*>& begun, WallTime now);
  std::string problem_of_run(const Schedule&, const Change&, const JobRecord&) const;
  std::string problem_of_gaps(const Schedule&, const Change&) const;
  std::string problem_of_calm(const Schedule&, const Change&, WallTime now) const;
  void violated(const std::string& schedule, const std::string& what) {
    tasks_.violated("schedule " + schedule + " " + what);
  }

  const World& world_;
  TaskChecker& tasks_;
  Coverage& coverage_;
  Position newest_;
  std::map<std::string, Schedule> schedules_;
  std::set<JobId> begun_;  // All runs that the state has not forgotten.
  std::set<JobId> requested_;
  std::optional<WallTime> calm_since_;
};

}  // namespace cluster::sim
