// Removes the records of objects that the masters have forgotten.
#pragma once

#include <functional>
#include <string>

#include "adapters/hosting/records.hpp"
#include "cluster/client.hpp"

namespace cluster::ecs {

// Returns false only if the masters say that an object such as "task/ID" does not exist.
bool may_exist(const Client&, const std::string& key);

// Records stay for a day after their last change, which is also how long a client token is valid.
void expire_records(hosting::Records&, WallTime now,
                    const std::function<bool(const std::string&)>& exists);

}  // namespace cluster::ecs
