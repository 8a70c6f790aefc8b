// Waits until a service has what a command has asked for.
#pragma once

#include "cluster/client.hpp"

namespace cluster::app {

// Shows the progress until it is done, has failed, or waits for an operator, but at most for
// `limit` unless that is 0. Returns the exit code.
int wait_for(const Client&, const Deployment&, Duration limit = {});

}  // namespace cluster::app
