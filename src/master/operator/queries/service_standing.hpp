// Finds the standing of a service. Pure.
#pragma once

#include "api/lists/standing.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::operators {

// That of the version that serves. `tables` are those of a state or of a view.
template <class Tables>
wire::TaskStanding standing_of(const Tables& tables, const ServiceRecord& service) {
  const JobRecord* job = registry::job_of(tables, service);
  return job == nullptr ? wire::TaskStanding() : standing_of(job->spec);
}

}  // namespace cluster::operators
