// Connects a task to the task network with a routed veth pair. The pair and its routes vanish with
// the task's namespace, so nothing has to be removed.
#pragma once

#include <sys/types.h>

#include <string>

#include "agentlib/container/plan.hpp"

// `network` is a descriptor of the namespace of `process`. Sets `result` to the task's address in
// the form of a CNI result. Returns what went wrong, or nothing.
std::string connect_veth(const cluster::agentlib::NetworkPlugin&, pid_t process, int network,
                         std::string& result);
