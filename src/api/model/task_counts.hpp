// Counts the tasks of jobs.
#pragma once

#include <cstddef>

#include "api/model/records.hpp"
#include "cluster/client/job_counts.hpp"

namespace cluster {

// Leaves out skipped stages. No task waits in a stage that has ended.
JobCount count_tasks(const JobRecord&);
JobCount count_tasks(const JobRecord&, std::size_t stage);

}  // namespace cluster
