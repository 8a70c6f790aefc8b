// Says whether a schedule keeps up with its times. The end of a run does not rewrite the schedule's
// record, so this also reads the jobs that the record names.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/model/records.hpp"
#include "api/model/schedule.hpp"

namespace cluster::schedules {

// See `ScheduleInfo` for the members.
struct ScheduleHealth {
  std::uint64_t skipped = 0;
  WallTime succeeded_at{};
  std::string active_run{};
  std::string problem{};
  std::uint64_t overdue = 0;  // The skipped and delayed times that `problem` describes.
};

ScheduleHealth health_with_runs(const ScheduleRecord&, const std::vector<const JobRecord*>& runs);

// `jobs` is the table of a state or of a view.
template <class Jobs>
ScheduleHealth health_of(const ScheduleRecord& record, const Jobs& jobs) {
  std::vector<const JobRecord*> runs;
  for (const std::string& id : record.runs) {
    if (const JobRecord* run = jobs.get(JobId(id))) runs.push_back(run);
  }
  return health_with_runs(record, runs);
}

}  // namespace cluster::schedules
