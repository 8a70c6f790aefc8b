#include "master/jobs/overdue_offers.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include "base/reasons/reasons.hpp"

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

bool is_held_back_by(const OverdueRoom& room, const AgentRecord& agent, const StageSpec& spec,
                     const Filters& filters, bool lacks_quota) {
  if (lacks_quota) return room.roles.contains(role_of(spec).substr(0, role_of(spec).find('/')));
  return (spec.settings.gang || !has_room_for(spec, room.free)) &&
         filters.judge({.agent = agent, .free = &room.offered}).fits();
}

}  // namespace

std::vector<AgentId> OverdueOffers::claim(Time now, const Market& market) {
  for (const AgentId& agent : std::exchange(claimed_, {}))
    market.allocator.set_kept(agent, parts_.ledger.has_on(agent, HoldKind::preemption));
  if (!parts_.is_connected || parts_.instances.is_loading() || !parts_.instances.has_demand() ||
      now < due_at_)
    return {};
  due_at_ = now + overdue_search_pause;
  std::map<AgentId, OverdueRoom> rooms = overdue_rooms(parts_.state, market);
  std::size_t pairs = 0;
  for (const auto& [its_class, members] : parts_.instances.waiting().classes()) {
    pairs += rooms.size();
    if (rooms.empty() || pairs > overdue_pairs_max) break;
    const auto first = std::ranges::find_if(
        members, [&](const StageKey& one) { return parts_.count_waiting(one) > 0; });
    if (first == members.end()) continue;
    const reasons::Statement refusal = parts_.failures.of(*first).refusal;
    if (!refusal.empty() && refusal.reason != reasons::quota_exceeded) continue;
    const Filters filters(parts_.job_of(*first), first->second);
    std::erase_if(rooms, [&](const auto& one) {
      if (!is_held_back_by(one.second, *parts_.state.find(one.first), parts_.spec_of(*first),
                           filters, !refusal.empty()))
        return false;
      claimed_.push_back(one.first);
      return true;
    });
  }
  for (const AgentId& agent : claimed_) market.allocator.set_kept(agent, true);
  return claimed_;
}

}  // namespace cluster::jobs
