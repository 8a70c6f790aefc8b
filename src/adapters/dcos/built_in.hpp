// The built-in packages are job files of the folder examples. Their options are derived from the
// files' parameters and resources. Pure.
#pragma once

#include <vector>

#include "adapters/dcos/package.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::dcos {

const std::vector<Package>& built_in_packages();
Result<JobSpec> render_job(const Package& built_in, const Json& complete_options);

}  // namespace cluster::dcos
