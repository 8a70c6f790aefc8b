// Finds the active jobs that publish a port on every agent.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// Returns the name under which the job owns ports and aliases.
const std::string& claimant_of(const JobSpec&);
std::vector<PublishedPort> ports_of_version(const JobSpec&);

// Returns the jobs that publish this number, with any protocol and address.
std::vector<const JobRecord*> jobs_publishing(const ClusterState&, std::uint16_t port);
// The result includes the ports of `expose.tcp`, because an ingress may run beside any agent.
Resources all_published_ports(const ClusterState&, Interval within = {0, 65'536});

}  // namespace cluster::jobs
