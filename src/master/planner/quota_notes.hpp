// Explains how the limits of its role affect a job. Pure.
#pragma once

#include <string>

#include "api/model/service.hpp"
#include "master/planner/explanation.hpp"

namespace cluster::planner {

void add_quota_notes(const Facts&, const JobSpec&, wire::Explanation&);

// Advises a lower `healthy_min` if the quota has room for all instances of `next`, the job that the
// service is updated to, but for no additional one. Otherwise it returns "".
std::string full_quota_advice(const ClusterView&, const ServiceRecord&, const JobSpec& next);

}  // namespace cluster::planner
