// The requests about jobs, services and schedules share these functions.
#pragma once

#include <string>

#include "operator/access.hpp"
#include "operator/requests/call.hpp"
#include "wire/service_messages.hpp"

namespace cluster::operators {

// Returns what somebody needs to run a job under this name (job_requests.cpp).
RequestNeeds needs_to_run(std::string what, const JobSpec&, const std::string& name);
void change_service(const Call&, const wire::ChangeServiceRequest&);
void create_schedule(const Call&, const wire::DeployRequest&);  // schedule_requests.cpp

}  // namespace cluster::operators
