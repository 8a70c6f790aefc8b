// Says which features of an agent the tasks of a stage need. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "api/model/job.hpp"
#include "base/task/task_needs.hpp"

namespace cluster::jobs {

// Says what the tasks of a stage need from their agents beyond resources (`needs_of`).
std::vector<std::string> needs_of_stage(const JobSpec&, std::size_t stage);

}  // namespace cluster::jobs
