// Finds the task whose writable layer an instance with `keep_files` takes over (ADR 0050).
#pragma once

#include <cstdint>

#include "api/model/service.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// True if the latest deployment starts the same containers with `keep_files`, as a restart does.
bool passes_files_on(const ClusterState&, const ServiceRecord&);

// Returns the agent on which the instance, or its predecessor in such a deployment, has run last.
// The id is empty if that is unknown, or if the agent could not start the task.
AgentId agent_with_files(const ClusterState&, const JobRecord&, std::uint32_t index,
                         bool was_wanted);

// True if the service was stopped after that run. Like a stopped container, the instance then waits
// for the agent, whereas one that is running is replaced elsewhere.
bool was_stopped_with_files(const ClusterState&, const JobRecord&, std::uint32_t index);

// Tells the agent which layer belongs to the task.
void label_kept_files(const ClusterState&, const JobRecord&, TaskSpec&);

}  // namespace cluster::jobs
