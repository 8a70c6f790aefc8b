// Schedules that run after others: "after extract, load".
//
// A run is due each time when all of them have had a successful run since the last time. Its
// nominal time is that of the latest of these runs, or the next second without a run of its own.
// A success does not count while its schedule owes a run for the later time of another one.
// `ScheduleRecord::followed` says which successful runs are dealt with, so each of them counts
// once, whoever leads and however often it is retried. New ones are found among the jobs of the
// state. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/model/schedule.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::schedules {

// Lets the schedule follow those that its settings name; call it when they have changed. Runs that
// have succeeded before count as dealt with. The error says which of them cannot be followed.
Result<void> follow(const ClusterState&, ScheduleRecord&);

// Lets all runs that have succeeded until now count as dealt with.
void skip_successes(const ClusterState&, ScheduleRecord&);

// Returns the nominal times at which runs are due because of further successes.
std::vector<WallTime> take_successes(const ClusterState&, ScheduleRecord&);

// Returns the names of the schedules that follow this one.
std::vector<std::string> followers_of(const ClusterState&, const std::string& schedule);

}  // namespace cluster::schedules
