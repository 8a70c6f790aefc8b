// Connects a task to the router of rootless agents (agentlib/network/router_handle.hpp).
//
//   task -- veth pair -- router -- tap device -- the task's slirp4netns -- machine
//
// So all of a task's packets pass a filter that it cannot change.
#pragma once

#include <string>

#include "network/veth_link.hpp"

// `router` and `network` are descriptors of network namespaces. Creates the veth pair, and routes
// what is not for another task to the device `uplink`. Returns what went wrong, or nothing.
std::string connect_to_router(const VethLink&, int router, const std::string& uplink, int network);
