// Encodes lists of jobs so that they fit into a message.
#pragma once

#include <cstddef>
#include <vector>

#include "api/model/records.hpp"
#include "api/wire/common_codec.hpp"
#include "cluster/rules.hpp"

namespace cluster::wire {

// A stage with more than `listed_max` tasks gets runs of equal ones.
void write_job(schema::registry::JobRecord::Builder, const JobRecord&, std::size_t listed_max);

// Readers before format 9 know no runs, so only a list that would hardly fit without gets more.
inline void write_job_list(capnp::List<schema::registry::JobRecord>::Builder out,
                           const std::vector<JobRecord>& jobs) {
  constexpr std::size_t plain_tasks_max = 300'000;
  constexpr std::size_t small_stage_max = 100;
  std::size_t plain = 0;
  for (const JobRecord& job : jobs) {
    for (const JobTasks& tasks : job.tasks)
      plain += tasks.size() <= rules::instances_max ? tasks.size() : 0;
  }
  const std::size_t listed_max = plain > plain_tasks_max ? small_stage_max : rules::instances_max;
  for (unsigned i = 0; i < out.size(); ++i) write_job(out[i], jobs[i], listed_max);
}

}  // namespace cluster::wire
