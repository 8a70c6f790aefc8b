// The core's requests end in these functions if they concern a service.
#pragma once

#include "api/wire/service_messages.hpp"
#include "master/operator/requests/call.hpp"

namespace cluster::operators {

void deploy_service(const Call&, const wire::DeployRequest&);
void change_service(const Call&, const wire::ChangeServiceRequest&);

}  // namespace cluster::operators
