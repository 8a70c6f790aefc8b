// Finds the unanswered offers of frameworks that keep waiting instances from starting.
#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "master/jobs/core.hpp"

namespace cluster::jobs {
namespace {

constexpr Duration overdue_search_pause = std::chrono::milliseconds(200);
// A search compares so many pairs of a class and an agent. Offers that it misses expire later.
constexpr std::size_t overdue_pairs_max = 20'000;

struct OverdueRoom {
  Resources free{};
  Resources offered{};            // This includes `free`.
  std::set<std::string> roles{};  // The offers count for these outermost roles.
};

std::map<AgentId, OverdueRoom> overdue_rooms(const ClusterState& state, const Market& market) {
  std::map<AgentId, OverdueRoom> rooms;
  if (!market.overdue_offers) return rooms;
  for (const Grant& grant : market.overdue_offers()) {
    const FrameworkRecord* framework = state.find(grant.framework);
    if (framework == nullptr || state.find(grant.agent) == nullptr) continue;
    const auto [entry, is_new] = rooms.try_emplace(grant.agent);
    OverdueRoom& room = entry->second;
    if (is_new) room.offered = room.free = market.allocator.available(grant.agent);
    if (room.offered.compatible(grant.resources)) room.offered += grant.resources;
    room.roles.insert(framework->role.substr(0, framework->role.find('/')));
  }
  return rooms;
}

bool is_held_back_by(const OverdueRoom& room, const AgentRecord& agent, const JobSpec& job,
                     std::size_t stage, bool lacks_quota) {
  const StageSpec& spec = job.stages[stage];
  if (lacks_quota) return room.roles.contains(role_of(spec).substr(0, role_of(spec).find('/')));
  return has_room_for(spec, room.offered) &&
         (spec.settings.gang || !has_room_for(spec, room.free)) &&
         PlacementRules::why_never(job, stage, agent).empty();
}

}  // namespace

std::vector<AgentId> JobCore::claim_overdue_offers(Time now, const Market& market) {
  for (const AgentId& agent : std::exchange(claimed_offers_, {}))
    market.allocator.set_kept(agent, room_maker_.keeps_room_on(agent));
  if (!connected_ || instances_.is_loading() || !instances_.has_demand() || now < offers_due_at_)
    return {};
  offers_due_at_ = now + overdue_search_pause;
  std::map<AgentId, OverdueRoom> rooms = overdue_rooms(registry_, market);
  std::size_t pairs = 0;
  for (const auto& [its_class, members] : instances_.waiting().classes()) {
    pairs += rooms.size();
    if (rooms.empty() || pairs > overdue_pairs_max) break;
    const auto first =
        std::ranges::find_if(members, [&](const StageKey& one) { return count_waiting(one) > 0; });
    if (first == members.end()) continue;
    const reasons::Statement refusal = failure_of(*first).refusal;
    if (!refusal.empty() && refusal.reason != reasons::quota_exceeded) continue;
    const JobSpec& job = instances_.record(first->first).spec;
    std::erase_if(rooms, [&](const auto& one) {
      if (!is_held_back_by(one.second, *registry_.find(one.first), job, first->second,
                           !refusal.empty()))
        return false;
      claimed_offers_.push_back(one.first);
      return true;
    });
  }
  for (const AgentId& agent : claimed_offers_) market.allocator.set_kept(agent, true);
  return claimed_offers_;
}

}  // namespace cluster::jobs
