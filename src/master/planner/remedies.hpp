// Says why no agent runs the next task of a stage, and which small changes would help. Pure.
#pragma once

#include <string>
#include <vector>

#include "master/planner/stage_check.hpp"

namespace cluster::planner {

// One line for each kind of obstacle, with its agents.
std::vector<std::string> reasons_of(const StageCheck&, const std::vector<Finding>&);

// Returns changes of which each alone would be enough. Each was tried.
std::vector<std::string> remedies_for(StageCheck&, const std::vector<Finding>&);

}  // namespace cluster::planner
