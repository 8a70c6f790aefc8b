#include "master/jobs/reserved_claims.hpp"

#include "api/model/job_reserves.hpp"
#include "master/reserved_use.hpp"

namespace cluster::jobs {

std::set<AgentId> agents_within_quota(const StageSpec& stage, const Account& account,
                                      const Rooms& rooms, const Allocator& allocator) {
  std::set<AgentId> agents;
  if (!uses_reserved(stage)) return agents;
  for (const AgentId& agent : rooms.with_reserves()) {
    const AgentResources parts = split_need(stage, stage.resources, rooms.find(agent)->reserved);
    if (!parts.has_reserved()) continue;
    const auto refusal =
        allocator.refusal_of({jobs_framework(), AgentId(), parts.unreserved, account});
    if (!refusal || refusal->is_of_agent) agents.insert(agent);
  }
  return agents;
}

std::vector<AgentRoom*> open_rooms_except(const std::set<AgentId>& agents, Rooms& rooms) {
  std::vector<AgentRoom*> others;
  for (auto& [agent, room] : rooms.all()) {
    if (!room.is_closed && !agents.contains(agent)) others.push_back(&room);
  }
  return others;
}

bool claim_parts(const AgentId& agent, const AgentResources& parts, const Account& account,
                 const Market& market) {
  const bool is_all_reserved = parts.has_reserved() && parts.unreserved.empty();
  if (!is_all_reserved &&
      market.allocator.claim({jobs_framework(), agent, parts.unreserved, account}))
    return false;
  if (parts.has_reserved()) market.reserved->take(agent, parts.reserved, account);
  return true;
}

}  // namespace cluster::jobs
