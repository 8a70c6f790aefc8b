// Puts the confined tasks of frameworks on the task network (api/model/host_ports.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/task.hpp"
#include "master/parts/parts.hpp"

namespace cluster::master {

class FrameworkAddresses {
 public:
  // Moves an admitted, confined task from the bridge to the task network, if its agent supports
  // that. Returns false if no address is free.
  bool assign(const Parts&, const AgentId&, TaskSpec&);

 private:
  std::map<std::uint32_t, std::uint32_t> latest_;  // The last assigned address of each subnet.
};

// Returns what a framework must know about the reachability of its task; usually nothing.
std::string network_warning_of(const Parts&, const TaskKey&);

}  // namespace cluster::master
