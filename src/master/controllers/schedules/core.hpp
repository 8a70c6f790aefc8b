// The engine of schedules: it submits the job of each run when it is due. Pure.
//
// One command stores that a time is dealt with and submits the job of its run, so a leader that
// dies leaves both or neither, and the next one continues from the schedules' records
// (api/model/schedule.hpp). The keys are the names of schedules.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/calendar/times.hpp"
#include "api/model/schedule.hpp"
#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "master/control/key_queue.hpp"
#include "master/controllers/schedules/lateness.hpp"
#include "master/effects.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::schedules {

struct ScheduleTuning {
  // Nobody led, or the leader slept, if a time is looked at later than this: its run was missed.
  Duration missed_after = std::chrono::minutes(1);
  std::size_t waiting_max = 100;    // Limits one schedule; earlier times get no run.
  std::size_t proposals_max = 100;  // At the same time, so that others can commit, too.
  Duration refusal_interval = std::chrono::seconds(10);
  // Times that are dealt with and lie further ahead come from a clock that was wrong.
  Duration clock_error_max = std::chrono::hours(1);
};

struct ScheduleEffects {
  struct Proposal {
    std::string schedule;  // For `on_result`.
    ClusterCommand command;
  };
  std::vector<Proposal> proposals;
};

class ScheduleCore {
 public:
  // The first two must outlive this object.
  ScheduleCore(const ClusterState& state, master::KeyQueue& keys, Logger logger,
               ScheduleTuning tuning = {});

  // These only wake keys.
  void on(const std::vector<ClusterEvent>&);  // After each applied entry.
  void on_result(master::Timestamp, const std::string& schedule, const Result<void>&);

  void reconcile(const std::string& name, master::Timestamp, ScheduleEffects&);

  Metrics metrics() const;
  std::string broken_invariant() const;  // See `master::Controller`.

 private:
  struct Live {
    bool is_blocked = false;  // A run waits for the end of others.
    // Once this document is stored, the schedule need not be looked at before its timer fires.
    Bytes proposed{};
    std::uint64_t revision = 0;  // That of the document when that happened.
  };
  using Schedules = std::map<std::string, Live>;

  void wake_followers(const std::string& schedule);
  void look(const std::string& name, Live&, master::Timestamp, ScheduleEffects&);
  // Finds the times that have passed, and decides which of them get a run.
  SkippedTimes take_times(ScheduleRecord&, const Times&, WallTime now, bool goes_on);
  // Decides whether this nominal time gets a run.
  void take_time(ScheduleRecord&, WallTime time, bool is_missed, bool goes_on, SkippedTimes&);
  void leave_out(const std::string& name, WallTime time, const SkipCause&, Lateness&);
  void propose(const std::string& name, ClusterCommand, ScheduleEffects&);

  const ClusterState& state_;
  master::KeyQueue& keys_;
  const Logger logger_;
  const ScheduleTuning tuning_;
  Schedules schedules_;
  // In this term.
  std::uint64_t started_ = 0;
  std::uint64_t left_out_ = 0;
};

}  // namespace cluster::schedules
