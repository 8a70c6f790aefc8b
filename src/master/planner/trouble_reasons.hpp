// Adds to an explanation its cause, and what the event history knows.
#pragma once

#include <cstdint>

#include "master/planner/explanation.hpp"

namespace cluster::planner {

// The values of `Explanation::cause`. An earlier one replaces a later one.
enum class Cause : std::uint8_t {
  crash_loop,
  out_of_memory,
  failing_checks,
  agent_absent,
  waiting,
  failed,
  deployment_failed
};
void note_cause(Cause, wire::Explanation&);
// Notes the cause, if any, for a task that is not ready or has ended.
void note_cause_of_task(const Facts&, const TaskRecord&, const TaskStatus&, wire::Explanation&);

// Adds the job's crash loop, OOM kills, lost readiness and long waits, and the failed runs of its
// schedule. The caller must be allowed to view the job.
void add_trouble(const Facts&, const JobRecord&, wire::Explanation&);
void add_trouble(const Facts&, const TaskRecord&, wire::Explanation&);

void name_hosts(const ClusterView&, wire::Explanation&);

}  // namespace cluster::planner
