// Connects containers to networks and links them to each other, also while they run.
#pragma once

#include "adapters/docker/engine/container_config.hpp"
#include "adapters/docker/engine/container_store.hpp"

namespace cluster::docker {

// Changes only the record in memory.
Result<NetworkAttachment> join_network(const Scope&, Container&, const EndpointConfig&);
// Adds the container's networks, with its names and links in them, to its job.
Result<void> add_container_networks(const Scope&, const Container&, JobSpec&);
// Gives a running container the networks and names that this version of its record has.
Result<void> apply_container_networks(const Scope&, const Container&);

// Applies HostConfig.Links. On the network "bridge", the linked containers must run.
Result<void> add_container_links(const Scope&, const Container&, StageSpec&);

}  // namespace cluster::docker
