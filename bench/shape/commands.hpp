// The calls of the reading commands that masters answer. Simulated agents serve no logs, files or
// usage, so `task NAME` stands for the lookup with which `exec` and `logs` begin.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "bench/service/cluster.hpp"

namespace bench {

struct ReadingCommand {
  std::string name;           // "cluster tasks"
  std::function<void()> run;  // It ends the program if the call fails, or its list is too short.
};

// The cluster must have the services and jobs of `Workload`, with so many instances.
std::vector<ReadingCommand> reading_commands(ServedCluster&, std::size_t projects,
                                             std::size_t instances);

}  // namespace bench
