// Operators' changes of schedules, as pure functions, and what they share with the engine
// (core.hpp), which starts the runs.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "api/model/job.hpp"
#include "api/model/schedule.hpp"
#include "api/rules/scheduled_job.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::schedules {

// Runs of one schedule at the same time, except those that people start.
inline constexpr std::size_t runs_max = 100;

struct ChangedSchedule {
  ScheduleRecord record;
  std::vector<JobSpec> jobs{};  // To submit together with the record.
  std::string run{};            // The id of the run that an operator has asked for.
};

// `known` is null if there is no such schedule yet. If the schedule may follow others, call
// `follow` (followers.hpp) with the new record.
Result<ChangedSchedule> create(const ScheduleRecord* known, const wire::DeployRequest&,
                               const std::string& by, WallTime at);
// For all actions but `remove`.
Result<ChangedSchedule> change(const ClusterState&, ScheduleRecord, wire::ScheduleAction,
                               WallTime at);

// Notes that the run of this nominal time begins, and forgets runs that have ended. Returns its
// job; none if the state has it already, so that no time has two runs. Fails with `permission`
// if the limits of its role forbid the job.
Result<std::vector<JobSpec>> begin_run(const ClusterState&, ScheduleRecord&, WallTime time);

// Returns the ids of the runs that have not ended.
std::vector<std::string> runs_going_on(const ClusterState&, const ScheduleRecord&);

}  // namespace cluster::schedules
