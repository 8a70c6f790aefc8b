// Finds out who reaches a service, for `JobApi::why`.
#pragma once

#include <string>

#include "api/wire/task_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/plans.hpp"

namespace cluster::calls {

// Says whether the tasks of `from`, which is a service, a job or a task, reach the service by its
// name. `reasons` describe the ways to it; with an empty `from`, only these are set.
Op<Explanation> explain_reach(Call, std::string from, std::string service);

// Yields the one of these ports at which the task listens only on loopback, or an empty text
// (base/task/check_label.hpp). Agents of version 1.1 yield words that are no port.
Op<std::string> inspect_listeners(Call, wire::TaskRow, std::string ports);

}  // namespace cluster::calls
