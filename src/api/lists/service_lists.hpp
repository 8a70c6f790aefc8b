// Converts services and instances to the records of `Client`, from which their lists are made.
#pragma once

#include <vector>

#include "api/wire/service_messages.hpp"
#include "cluster/client/services.hpp"

namespace cluster::operators {

ServiceInfo info_of(wire::ServiceRow);
std::vector<InstanceInfo> instances_in(const wire::InstanceRows&);

}  // namespace cluster::operators
