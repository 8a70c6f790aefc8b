// What the job scheduler computes for a gang as a whole: whether it can fit, and how its members
// find each other (docs/applications/gangs.md). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/allocator.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// Returns the amounts that so many tasks of the stage need together.
Resources gang_resources(const StageSpec&, std::size_t members);

// Says which limit of a role keeps so many members from starting; empty if none does.
std::string why_gang_exceeds_limit(const ClusterState&, const Allocator&, const StageSpec&,
                                   std::size_t members);
// Says that the agents are too small for the gang even when they are idle; empty if they are not.
std::string why_gang_never_fits(const ClusterState&, const StageSpec&);

// Returns the other launched members of the task's gang; none unless `is_batch_gang`.
std::vector<TaskId> gang_peers_of(const ClusterState&, const TaskRecord&);

// Returns the resources of a member with a port of `free`, if it has none and one is free.
Resources with_gang_port(const StageSpec&, const Resources& need, const Resources& free);

struct GangMember {
  const AgentRecord* agent = nullptr;
  TaskSpec* task = nullptr;
};
// Tells all members, which are ordered by rank, their ranks and their peers' addresses.
void add_gang_environment(const std::vector<GangMember>&);

}  // namespace cluster::jobs
