// Lets the services of a local cluster stop before those on which they depend, and start after
// them. A failure is only reported: the cluster stops or starts anyway.
#pragma once

#include "local_cluster.hpp"

namespace cluster::app {

void stop_dependent_services(const LocalCluster&, Duration timeout);
// Does nothing unless an earlier `down` has stopped some. Returns false if some stay stopped.
bool start_dependent_services(const LocalCluster&);

}  // namespace cluster::app
