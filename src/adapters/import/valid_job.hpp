// Makes sure that the cluster accepts an imported job.
#pragma once

#include <string>
#include <vector>

#include "adapters/import/import.hpp"

namespace cluster::importing {

// Leaves out what the cluster would refuse, and appends a sentence about each such part to
// `left_out` if it is a setting, and otherwise to `told`.
// Returns what is wrong if the job cannot be submitted even so; otherwise "".
std::string make_valid(ImportedJob&, std::vector<std::string>& told,
                       std::vector<std::string>& left_out);

// True if a placement rule of `suspend` keeps a stage from starting.
bool has_suspended_stage(const JobSpec&);

}  // namespace cluster::importing
