// Converts services and instances to the records of `Client`, from which their lists are made.
#pragma once

#include <string>
#include <vector>

#include "api/lists/listing.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/client/services.hpp"

namespace cluster::operators {

ServiceInfo info_of(wire::ServiceRow);
std::vector<InstanceInfo> instances_in(const wire::InstanceRows&);

// Show the instances: as a table for people, and as JSON for programs.
Listing list_of(const wire::InstanceRows&);
std::string json_of(const wire::InstanceRows&);  // An array of objects, on one line.

}  // namespace cluster::operators
