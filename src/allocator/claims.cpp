// Claims: resources that a task gets at once, because its needs are known.
#include <utility>

#include "allocator/core.hpp"
#include "base/check.hpp"

namespace cluster::allocator {

std::optional<ClaimRefusal> Core::claim(const Claim& claim) {
  const ResourceVector bag = to_bag(claim.resources, names_);
  std::optional<ClaimRefusal> refusal = examine(claim, bag);
  if (refusal || is_empty(bag)) return refusal;
  const AgentSlot agent = agents_.find(claim.agent);
  CLUSTER_CHECK(agent && agents_[agent].active, "only an active agent is claimed", claim.agent);
  hold(agent, frameworks_.find(claim.framework), claim.account, bag);
  shrunk(agents_[agent]);
  return {};
}

std::optional<ClaimRefusal> Core::refusal_of(const Claim& claim) {
  return examine(claim, to_bag(claim.resources, names_));
}

std::optional<ClaimRefusal> Core::examine(const Claim& claim, const ResourceVector& bag) {
  const FrameworkSlot framework = frameworks_.find(claim.framework);
  if (!framework || !frameworks_[framework].known) {
    return ClaimRefusal{false, "framework " + claim.framework.value() + " is not known"};
  }
  const AgentSlot agent = agents_.find(claim.agent);
  const Account& account = claim.account;
  const RoleSlot named = account.role.empty() ? RoleSlot() : roles_.acquire(account.role);
  const RoleSlot role = named ? named : frameworks_[framework].role;
  ClaimRefusal refusal;
  if (roles_.has_quotas()) {
    refusal.why = roles_.refusal(role, bag.scalars, account.is_evictable, names_);
  }
  if (refusal.why.empty()) {
    refusal.is_of_agent = true;
    refusal.why = agent ? shortage(agents_[agent], bag, account)
                        : "agent " + claim.agent.value() + " is not known";
  }
  if (refusal.why.empty()) {
    const FrameworkSlot other = first_before(agent, {framework, named, account.is_evictable});
    if (other) {
      refusal.why = "framework " + frameworks_[other].id.value() + " of role " +
                    roles_[frameworks_[other].role].id + " is offered the agent first";
    }
  }
  roles_.release(named);
  return refusal.why.empty() ? std::nullopt : std::optional(std::move(refusal));
}

std::string Core::shortage(const AgentEntry& agent, const ResourceVector& bag,
                           const Account& account) const {
  if (!agent.active) return "agent " + agent.id.value() + " is inactive";
  std::optional<ResourceVector> with_idle;
  if (account.is_best_effort && !agent.loans.empty()) with_idle = free_for_best_effort(agent);
  const ResourceVector& room = with_idle ? *with_idle : agent.free;
  if (covers(room, bag)) return {};
  for (const Amount& asked : bag.scalars) {
    const std::int64_t free = std::max<std::int64_t>(0, amount_of(room.scalars, asked.name));
    if (asked.thousandths <= free) continue;
    return "too little is free: " + Scalar::thousandths(free).to_string() + " of " +
           Scalar::thousandths(asked.thousandths).to_string() + ' ' + names_[asked.name];
  }
  Resources missing = bag.others;
  subtract_compatible(missing, agent.free.others);
  return missing.to_string() + " is not free";
}

// Returns a framework that is to be offered the agent before the claimant gets a part of it. The
// next `allocate` examines the agent for the same frameworks.
FrameworkSlot Core::first_before(AgentSlot slot, const Holder& claimant) {
  refresh_orders();
  const AgentEntry& agent = agents_[slot];
  if (!agent.is_offered() || is_empty(agent.free) ||
      below_min(agent.free.scalars, agent.free.others)) {
    return {};
  }
  const FairOrder& order = agent.state == AgentState::queued ? order_ : fresh_;
  const FrameworkSlot first = order.first([&](FrameworkSlot candidate) {
    return candidate != claimant.framework && judge(slot, candidate).is_due;
  });
  if (!first) return {};
  Standing standing = frameworks_[claimant.framework].standing();
  if (claimant.role) {
    standing = {claimant.role,
                {.share = roles_.share(roles_[claimant.role].guests), .age = standing.rank.age}};
  }
  return order_.goes_before(frameworks_[first].standing(), standing) ? first : FrameworkSlot();
}

bool Core::goes_before(const std::string& role, const std::string& other) {
  const RoleSlot first = roles_.acquire(role);
  const RoleSlot second = roles_.acquire(other);
  refresh_orders();
  const bool result = order_.has_smaller_share({first, {}}, {second, {}});
  roles_.release(first);
  roles_.release(second);
  return result;
}

bool Core::is_guaranteed(const std::string& role, const Resources& more,
                         const std::string& against) {
  const RoleSlot first = roles_.acquire(role);
  const RoleSlot second = roles_.acquire(against);
  const bool result = roles_.is_guaranteed(first, to_bag(more, names_).scalars, second);
  roles_.release(first);
  roles_.release(second);
  return result;
}

bool Core::can_spare(const std::string& role, const Resources& less, const std::string& to) {
  const RoleSlot first = roles_.acquire(role);
  const RoleSlot second = roles_.acquire(to);
  const bool result = roles_.can_spare(first, to_bag(less, names_).scalars, second);
  roles_.release(first);
  roles_.release(second);
  return result;
}

}  // namespace cluster::allocator
