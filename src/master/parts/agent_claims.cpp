#include "master/parts/agent_claims.hpp"

#include <algorithm>
#include <chrono>

namespace cluster::master {
namespace {

// A rejected agent tries again every five seconds. After a longer gap it was cut off itself.
constexpr Duration claim_gap_max = std::chrono::seconds(6);
constexpr Duration rival_shown_for = std::chrono::seconds(15);
constexpr Duration rival_kept_for = std::chrono::hours(24);
constexpr std::size_t rivals_max = 16;  // Of one agent.

bool are_comparable(const Claimant& a, const Claimant& b) {
  return !a.holder.directory.empty() && !b.holder.directory.empty();
}

// True after a reboot, and for a directory that was restored where the original was, or on the
// same machine together with the masters.
bool is_in_same_place(const Claimant& a, const Claimant& b) {
  return a.hostname == b.hostname && a.holder.origin == b.holder.origin &&
         (a.endpoint == b.endpoint || a.holder.directory == b.holder.directory ||
          a.holder.log != b.holder.log);
}

std::string address_of(const Claimant& one) {
  const std::string& origin = one.holder.origin;
  const bool is_plain = origin.empty() || origin == one.endpoint.host;
  return one.hostname + " (" + to_string(one.endpoint) + (is_plain ? "" : ", from " + origin) + ")";
}

}  // namespace

bool is_other_holder(const Claimant& before, const Claimant& next) {
  if (!are_comparable(before, next)) {
    return before.hostname != next.hostname && before.endpoint != next.endpoint;
  }
  return before.holder.boot != next.holder.boot || before.holder.directory != next.holder.directory;
}

bool AgentClaims::is_incumbent(Time now, const Incumbent& incumbent, const Claimant& next) const {
  const Claimant& before = incumbent.claimant;
  if (!incumbent.is_connected) {
    return !are_comparable(before, next) || !is_other_holder(before, next) ||
           is_in_same_place(before, next);
  }
  // The snapshot of a running machine differs only in its address. An agent whose address has
  // changed was silent before it reconnects.
  const bool is_talking = incumbent.heard && now - *incumbent.heard < agent_timeout_ / 4;
  if (is_talking && before.holder.origin != next.holder.origin) return false;
  if (are_comparable(before, next)) return !is_other_holder(before, next);
  return before.hostname == next.hostname && before.endpoint == next.endpoint;
}

std::string AgentClaims::refusal_of(Time now, const AgentId& id, const Incumbent& incumbent,
                                    const Claimant& next) {
  const std::string address = address_of(next);
  auto& rivals = rivals_[id];
  const bool is_new = !rivals.contains(address);
  Rival& rival = rivals[address];
  const bool is_silent = !is_new && (!incumbent.heard || *incumbent.heard <= rival.seen);
  rival.waited = is_silent ? rival.waited + std::min(now - rival.seen, claim_gap_max) : Duration();
  rival.seen = now;
  const bool is_vacant =
      !incumbent.is_connected && (rival.waited >= agent_timeout_ || (is_new && !incumbent.heard));
  if (is_vacant || is_incumbent(now, incumbent, next)) {
    rivals.erase(address);
    if (rivals.empty()) rivals_.erase(id);
    return {};
  }
  rival.is_trying = true;
  std::string problem = address + " is rejected, because its directory is a copy of that of " +
                        address_of(incumbent.claimant);
  problem += incumbent.is_connected ? ", which is connected"
                                    : "; it takes over if that stays silent for the agent timeout";
  rival.problem = problem;
  if (rivals.size() > rivals_max) {
    rivals.erase(
        std::ranges::min_element(rivals, {}, [](const auto& one) { return one.second.seen; }));
  }
  return problem;
}

void AgentClaims::add_problems(const AgentId& id, std::vector<wire::AgentProblem>& problems) const {
  const auto rivals = rivals_.find(id);
  if (rivals == rivals_.end()) return;
  for (const auto& [address, rival] : rivals->second) {
    if (!rival.is_trying) continue;
    problems.push_back({.kind = wire::problem_duplicate, .message = rival.problem});
  }
}

std::size_t AgentClaims::rejected_count() const {
  std::size_t count = 0;
  for (const auto& [id, rivals] : rivals_) {
    for (const auto& [address, rival] : rivals) count += rival.is_trying ? 1 : 0;
  }
  return count;
}

std::vector<AgentId> AgentClaims::expire(Time now) {
  std::vector<AgentId> changed;
  for (auto& [id, rivals] : rivals_) {
    for (auto& [address, rival] : rivals) {
      if (!rival.is_trying || now < rival.seen + rival_shown_for) continue;
      rival.is_trying = false;
      changed.push_back(id);
    }
    std::erase_if(rivals, [&](const auto& one) { return one.second.seen + rival_kept_for < now; });
  }
  std::erase_if(rivals_, [](const auto& one) { return one.second.empty(); });
  return changed;
}

}  // namespace cluster::master
