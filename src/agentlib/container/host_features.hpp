// Finds out what isolation this machine supports, by trying it.
#pragma once

#include <string>
#include <vector>

#include "agentlib/limits/cgroup.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/confinement.hpp"

namespace cluster::agentlib {

struct HostQuery {
  std::string directory;             // An existing directory of the agent, for temporary files.
  std::string supervisor;            // The program's path.
  const Cgroups* cgroups = nullptr;  // nullptr: there are none.
  ConfinementOptions confinement{};
};

struct HostSupport {
  // One for each need that the supervisor and the cgroups meet: all but those of images, volumes,
  // downloads, checks and restarts.
  std::vector<AgentFeature> features{};
  std::string no_containers{};  // Why tasks cannot have an image as their root; empty: they can.
  std::string no_overlay{};  // Why each task needs its own copy of its image; empty: it does not.
};

// Takes some milliseconds: starts containers whose command does not exist. Call it once, when the
// agent starts. Machines where something is missing need a little longer, to find the reasons.
HostSupport find_host_support(const HostQuery& question);

}  // namespace cluster::agentlib
