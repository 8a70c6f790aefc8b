// Shows what a joining agent's probes of the task network have found.
#pragma once

#include "cluster/client.hpp"

namespace cluster::app {

// Waits for the first results of the node that `client` is connected to, for a limited time.
void warn_of_task_network(const Client& client);

}  // namespace cluster::app
