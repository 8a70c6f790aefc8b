// Explains how the limits of its role affect a job. Pure.
#pragma once

#include "master/planner/explanation.hpp"

namespace cluster::planner {

void add_quota_notes(const Facts&, const JobSpec&, wire::Explanation&);

}  // namespace cluster::planner
