// Says on whose account jobs and services run, and how important they are, for lists. Pure.
#pragma once

#include "api/model/job.hpp"
#include "api/wire/task_standing.hpp"

namespace cluster::operators {

// `stage` is null for tasks of frameworks, and for jobs that are not stored any more.
wire::TaskStanding standing_of(const StageSpec* stage);
// If the stages differ, it has all their roles and classes, and the highest priority.
wire::TaskStanding standing_of(const JobSpec&);

// Returns the settings without those that say nothing about the standing.
TaskSettings only_standing(const TaskSettings&);

}  // namespace cluster::operators
