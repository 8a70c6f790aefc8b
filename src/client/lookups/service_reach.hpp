// Finds out who reaches a service, for `Client::why`.
#pragma once

#include <string>

#include "client/call.hpp"
#include "cluster/client/plans.hpp"

namespace cluster::calls {

// Says whether the tasks of `from`, which is a service, a job or a task, reach the service by its
// name. `reasons` describe the ways to it; with an empty `from`, only these are set.
Op<Explanation> explain_reach(Call, std::string from, std::string service);

}  // namespace cluster::calls
