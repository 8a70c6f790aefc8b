// Finds the data that work would lose if an agent were declared gone. Pure.
#pragma once

#include <string>
#include <vector>

#include "master/state/cluster_state.hpp"
#include "master/volume_reports.hpp"

namespace cluster::master {

// A local volume whose agent the state records, and that some work mounts now or at its next start.
struct NeededVolume {
  std::string name{};
  AgentId agent{};
  std::string user{};  // The name of a service, schedule or unfinished job.
  std::string role{};
  bool has_instance = false;  // It is the own volume of an instance of `user`.
};

// Without `only`, it returns those of all agents.
std::vector<NeededVolume> needed_volumes(const ClusterState&, const AgentId& only = {});

// Returns the local volumes whose agent the state records, even if no work needs them now. Those
// that are stale or missing, or of which another agent reports the same copy, are left out.
std::vector<NeededVolume> recorded_volumes(const ClusterState&, const VolumeReports&,
                                           const AgentId& only = {});

// Says what would start empty or get a second writer if the agent were declared gone; empty if
// nothing would. A volume does not count if a connected agent reports the same copy.
std::string loss_of_removal(const ClusterState&, const VolumeReports&, const AgentId&);

}  // namespace cluster::master
