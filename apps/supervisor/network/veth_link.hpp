// Connects a task to the task network with a routed veth pair. The pair and its routes vanish with
// the task's namespace, so nothing has to be removed.
#pragma once

#include <sys/types.h>

#include <string>

#include "agentlib/container/plan.hpp"

// The configuration of `agentlib::veth_plugin`.
struct VethLink {
  explicit VethLink(const cluster::agentlib::NetworkPlugin&);

  std::string outer_commands() const;    // Returns the commands for `ip` that route to the task.
  std::string configure_inside() const;  // Call it in the task's network. Returns what went wrong.
  std::string result() const;

  std::string program;
  std::string device;
  std::string address;
  std::string gateway;
  std::string mtu;
  std::string router;  // These two are empty for root.
  std::string router_directory;
};

// For root. `network` is a descriptor of the namespace of `process`. Sets `result` to the task's
// address in the form of a CNI result. Returns what went wrong, or nothing.
std::string connect_veth(const cluster::agentlib::NetworkPlugin&, pid_t process, int network,
                         std::string& result);
