// Claims the resources of tasks that may use their role's reservations. A quota counts all that is
// reserved, so it can refuse only the unreserved part of such a task.
#pragma once

#include <set>
#include <vector>

#include "api/model/agent_resources.hpp"
#include "master/jobs/rooms.hpp"

namespace cluster::jobs {

// Returns the agents where reservations cover so much of a task that its quota allows the rest.
std::set<AgentId> agents_within_quota(const StageSpec&, const Account&, const Rooms&,
                                      const Allocator&);
// Returns the open rooms of all other agents than these.
std::vector<AgentRoom*> open_rooms_except(const std::set<AgentId>&, Rooms&);

// Returns false, and claims nothing, if the allocator refuses the unreserved part.
bool claim_parts(const AgentId&, const AgentResources& parts, const Account&, const Market&);

}  // namespace cluster::jobs
