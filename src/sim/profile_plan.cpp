#include "sim/profile_plan.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

namespace cluster::sim {

void ProfilePlan::change() {
  changes_ += 1;
  Random& random = cluster_.random();
  if (random.chance(1, 6)) return move_members();
  LogMember& member = cluster_.any_member();
  if (random.chance(3, 4)) return set_priority(member, static_cast<std::uint32_t>(random.below(4)));
  cluster_.crash(member);
  member.label = random.chance(1, 3) ? "" : std::to_string(changes_);
  cluster_.start(member);
}

void ProfilePlan::set_priority(LogMember& member, std::uint32_t priority) {
  cluster_.coverage().count("a priority changed");
  member.priority = priority;
  if (!member.is_down)
    member.host->post([&member] { member.driver->set_priority(member.priority); });
}

// Restarts all members, most of them at new addresses.
void ProfilePlan::move_members() {
  std::vector<Peer> addresses;
  for (LogMember& member : cluster_.members()) {
    if (!member.peer.id) continue;
    cluster_.crash(member);
    if (cluster_.random().chance(3, 4))
      member.peer.endpoint.host = "moved" + std::to_string(changes_);
    addresses.push_back(member.peer);
  }
  cluster_.coverage().count("members moved to new addresses");
  for (LogMember& member : cluster_.members()) {
    member.addresses = addresses;
    cluster_.start(member);
  }
}

void ProfilePlan::heal() {
  for (LogMember& member : cluster_.members()) {
    if (member.priority == 0) set_priority(member, 1);
  }
}

std::string ProfilePlan::demand_effect() {
  if (changes_ == 0) return "";
  const auto wait_for = [this](const auto& is_done) {
    World& world = cluster_.world();
    const Time end = world.now() + std::chrono::seconds(20);
    for (Time at = world.now(); at < end && !is_done();) {
      at += std::chrono::milliseconds(100);
      if (!cluster_.step_until(at)) break;
    }
    return is_done();
  };
  if (!wait_for([this] { return disagreement().empty(); })) return disagreement();
  LogMember& best = cluster_.any_member();
  const auto is_settled = [&] {
    const replog::Member* known = cluster_.checker().configuration().find(best.peer.id);
    return !cluster_.is_member(best) || known->role != MemberRole::voter ||
           cluster_.leader() == &best;
  };
  set_priority(best, 9);
  return wait_for(is_settled) ? "" : name_of(best) + " has the highest priority and does not lead";
}

std::string ProfilePlan::disagreement() {
  for (const LogMember& viewer : cluster_.members()) {
    if (!cluster_.is_member(viewer) || !viewer.driver) continue;
    const std::vector<MemberInfo> seen = viewer.driver->members().members;
    for (const LogMember& member : cluster_.members()) {
      if (!cluster_.is_member(member)) continue;
      const auto info = std::ranges::find(seen, member.peer.id, &MemberInfo::id);
      const bool is_right = info != seen.end() && info->label == member.label &&
                            info->priority == member.priority &&
                            info->endpoint == member.peer.endpoint;
      if (!is_right)
        return name_of(viewer) + " has an old profile or address of " + name_of(member);
    }
  }
  return "";
}

}  // namespace cluster::sim
