// Admits the request that deploys a service or a schedule, and passes it to that feature.
#pragma once

#include <string>

#include "api/wire/service_messages.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {

// Returns what somebody needs to run a job under this name (job_requests.cpp).
RequestNeeds needs_to_run(std::string what, const JobSpec&, const std::string& name);
RequestNeeds needs_to_deploy(const Context&, std::string what, const wire::DeployRequest&);

}  // namespace cluster::operators
