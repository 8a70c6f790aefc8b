// Stops the processes of a local cluster, whatever state they are in.
#pragma once

#include "cluster/result.hpp"
#include "local_cluster.hpp"

namespace cluster::app {

struct Stopped {
  std::size_t agents = 0;
  std::size_t masters = 0;
  std::size_t killed = 0;  // Processes that did not stop in time.
  std::size_t swept = 0;   // Tasks that no agent ended.
};

// Stops the tasks through their agents, then the agents and the masters, and finally the tasks that
// are left. An agent that does not run but has tasks is started again, because only the agent knows
// them. `timeout` applies to each step.
Stopped stop_cluster(const LocalCluster&, Duration timeout);

// Returns the volumes that removing the directory would delete: "db.0.data on agent-1".
std::vector<std::string> volumes_on_disk(const LocalCluster&);

}  // namespace cluster::app
