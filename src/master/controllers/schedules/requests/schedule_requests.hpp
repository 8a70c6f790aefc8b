// The core's request to deploy ends in this function if it concerns a schedule.
#pragma once

#include "api/wire/service_messages.hpp"
#include "master/operator/requests/call.hpp"

namespace cluster::operators {

void create_schedule(const Call&, const wire::DeployRequest&);

}  // namespace cluster::operators
