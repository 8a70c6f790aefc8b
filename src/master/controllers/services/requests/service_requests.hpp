// The requests about jobs, services and schedules share these functions.
#pragma once

#include <string>

#include "api/wire/service_messages.hpp"
#include "master/operator/access.hpp"
#include "master/operator/requests/call.hpp"

namespace cluster::operators {

// Returns what somebody needs to run a job under this name (job_requests.cpp).
RequestNeeds needs_to_run(std::string what, const JobSpec&, const std::string& name);
void change_service(const Call&, const wire::ChangeServiceRequest&);
void create_schedule(const Call&, const wire::DeployRequest&);  // schedule_requests.cpp

}  // namespace cluster::operators
