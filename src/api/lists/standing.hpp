// Says on whose account jobs and services run, and how important they are, for lists. Pure.
#pragma once

#include "api/model/job.hpp"
#include "api/wire/task_standing.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::operators {

// `stage` is null for tasks of frameworks, and for jobs that are not stored any more.
wire::TaskStanding standing_of(const StageSpec* stage);
// If the stages differ, it has all their roles and classes, and the highest priority.
wire::TaskStanding standing_of(const JobSpec&);
// That of the version that serves. `tables` are those of a state or of a view.
template <class Tables>
wire::TaskStanding standing_of(const Tables& tables, const ServiceRecord& service) {
  const JobRecord* job = registry::job_of(tables, service);
  return job == nullptr ? wire::TaskStanding() : standing_of(job->spec);
}

// Returns the settings without those that say nothing about the standing.
TaskSettings only_standing(const TaskSettings&);

}  // namespace cluster::operators
