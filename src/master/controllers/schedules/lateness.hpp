// Records the times of a schedule that are skipped or delayed, in its record and as events.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/model/schedule.hpp"
#include "cluster/metrics.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::schedules {

struct SkipCause {
  const char* reason = "";  // For the event: "overlap", "missed" or "refused".
  std::string text{};
};
using SkippedTimes = std::map<WallTime, SkipCause>;

// Collects the events of one change of a schedule's record.
class Lateness {
 public:
  // `going_on` are the schedule's active runs. The arguments must outlive this object.
  Lateness(const ClusterState& state, ScheduleRecord& record,
           const std::vector<std::string>& going_on, WallTime now)
      : state_(state), record_(record), going_on_(going_on), now_(now) {}

  void skip(WallTime time, const SkipCause&);
  // Counts a run that was stopped for its successor, after `earlier` lost times in a row.
  void replace(const JobRecord& run, std::uint64_t earlier);
  void delay(WallTime time);
  // Reports earlier runs that are overdue when the run of `time` begins beside them.
  void overlap(WallTime time);
  const std::vector<EventFacts>& events() const { return events_; }

 private:
  void note(const char* kind, const char* reason, WallTime time, const std::string& message);

  const ClusterState& state_;
  ScheduleRecord& record_;
  const std::vector<std::string>& going_on_;
  const WallTime now_;
  std::vector<EventFacts> events_;
};

// Returns the last success and the overdue times of each schedule.
Metrics lateness_metrics(const ClusterState&);

}  // namespace cluster::schedules
