// `cluster node`: runs the master and the agent of a machine that `create` or `join` has set up.
#pragma once

#include "cluster/node_settings.hpp"
#include "daemons/daemon.hpp"
#include "machine_directory.hpp"

namespace cluster::app {

// Runs the node until it is stopped, and returns the exit code.
int run_machine(MachineDirectory&, const NodeSettings&, DaemonOptions = {});

}  // namespace cluster::app
