#include "allocator/core.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/check.hpp"

namespace cluster::allocator {
Core::Core(const AllocatorOptions& options) : offer_min_(to_bag(options.offer_min, names_)) {}

void Core::set_weight(const std::string& role, double weight) {
  if (weight > 0 && std::isfinite(weight)) roles_.set_weight(role, weight);
}

void Core::set_quota(const std::string& role, const RoleQuota& quota) {
  const Amounts limit = to_amounts(quota.limit, names_);
  Amounts guarantee = to_amounts(quota.guarantee, names_);
  for (Amount& least : guarantee) {
    // The role could never use more than its limit.
    const Amount* most = find(limit, least.name);
    if (most) least.thousandths = std::min(least.thousandths, most->thousandths);
  }
  const bool had_quotas = roles_.has_quotas();
  const bool had_guarantees = roles_.has_guarantees();
  roles_.set_quota(role, std::move(guarantee), limit);
  may_have_gained_ = true;
  if (!had_guarantees && roles_.has_guarantees()) {
    roles_.clear_usable();
    for (std::uint64_t i = 1; i < agents_.end(); ++i) change_usable(agents_[AgentSlot(i)], add);
  }
  if (had_quotas && !roles_.has_quotas()) {
    // `below_min` accepts more now.
    for (std::uint64_t i = 1; i < agents_.end(); ++i) grown(AgentSlot(i));
  }
}

void Core::add_agent(const AgentId& id, const Resources& total,
                     const std::vector<Allocator::Usage>& used) {
  const AgentSlot replaced = agents_.find(id);
  std::vector<Loan> loans = replaced ? agents_[replaced].loans : std::vector<Loan>();
  remove_agent(id);
  const AgentSlot slot = agents_.add(id);
  ++active_agents_;
  AgentEntry& agent = agents_[slot];
  agent.total = to_bag(total, names_);
  agent.free = agent.total;
  roles_.change_total(agent.total.scalars, add);
  total_ports_ += ports_in(agent.total);
  change_usable(agent, add);
  all_stale_ = true;
  may_have_gained_ = true;
  for (const Allocator::Usage& usage : used) {
    ResourceVector bag = to_bag(usage.resources, names_);
    // Scalars add up. Ranges and sets do not, and overlaps between them must be noticed.
    const bool adds_up = bag.others.empty();
    if (adds_up) multiply(bag.scalars, usage.times);
    if (is_empty(bag)) continue;
    const FrameworkSlot framework = framework_slot(usage.framework);
    for (std::uint32_t i = 0; i < (adds_up ? 1 : usage.times); ++i) {
      hold(slot, framework, usage.account, bag);
    }
  }
  if (!loans.empty()) set_loans(slot, std::move(loans));
  mark_room(slot);
  grown(slot);
}

void Core::remove_agent(const AgentId& id) {
  const AgentSlot slot = agents_.find(id);
  if (!slot) return;
  AgentEntry& agent = agents_[slot];
  set_offered_to(id, std::nullopt);
  filters_.drop(slot);
  while (!agent.holdings.empty()) {
    const Holding holding = agent.holdings.back();
    frameworks_[holding.holder.framework].parts.erase(slot);
    release(slot, holding.holder, holding.bag);
    drop_holder(holding.holder.framework);
  }
  change_usable(agent, subtract);
  roles_.change_total(agent.total.scalars, subtract);
  total_ports_ -= ports_in(agent.total);
  all_stale_ = true;
  may_have_gained_ = true;
  if (are_rooms_watched_) removed_rooms_.insert(id);
  set_state(agent, AgentState::empty);
  if (agent.active) --active_agents_;
  agents_.remove(slot);
}

void Core::set_agent_active(const AgentId& id, bool active) {
  const AgentSlot slot = agents_.find(id);
  if (!slot) return;
  mark_room(slot);  // Something else about the agent may have changed.
  AgentEntry& agent = agents_[slot];
  if (agent.active == active) return;
  if (!active) change_usable(agent, subtract);
  agent.active = active;
  if (active) change_usable(agent, add);
  active_agents_ += active ? 1 : -1;
  may_have_gained_ = true;
  refresh_state(slot);
}

void Core::set_kept(const AgentId& id, bool is_kept) {
  const AgentSlot slot = agents_.find(id);
  if (!slot || agents_[slot].kept == is_kept) return;
  agents_[slot].kept = is_kept;
  mark_room(slot);
  refresh_state(slot);
}

void Core::set_offered_to(const AgentId& id, const std::optional<std::string>& role) {
  const AgentSlot slot = agents_.find(id);
  if (!slot || (!role && !agents_[slot].is_limited)) return;
  const bool is_for_some = role && !role->empty();
  const RoleSlot next = is_for_some ? roles_.acquire(*role) : RoleSlot();
  AgentEntry& agent = agents_[slot];
  roles_.release(std::exchange(agent.role, next));
  limited_agents_ -= agent.is_limited ? 1 : 0;
  agent.is_limited = role.has_value();
  limited_agents_ += agent.is_limited ? 1 : 0;
  mark_room(slot);
  refresh_state(slot);
}

void Core::add_framework(const FrameworkId& id, const std::string& role) {
  const FrameworkSlot slot = framework_slot(id);
  FrameworkEntry& framework = frameworks_[slot];
  if (framework.known) {
    if (roles_[framework.role].id == role) return;
    leave_role(slot);
  } else {
    framework.known = true;
    framework.rank = Rank{.age = next_age_++};
    framework.offers = 0;
    ++known_frameworks_;
  }
  framework.role = roles_.acquire(role);
  framework.fresh = true;
  roles_.change_use(framework.role, framework.own, framework.own_evictable, add);
  roles_.change_ports(framework.role, 0, framework.own_ports);
  may_have_gained_ = true;
  mark_stale(slot);
}

void Core::remove_framework(const FrameworkId& id) {
  const FrameworkSlot slot = frameworks_.find(id);
  if (!slot || !frameworks_[slot].known) return;
  FrameworkEntry& framework = frameworks_[slot];
  filters_.drop(slot);
  leave_role(slot);
  framework.known = false;
  framework.active = true;
  framework.suppressed = false;
  framework.fresh = false;
  framework.least = framework.most = {};
  framework.parts = {};
  --known_frameworks_;
  drop_holder(slot);
}

void Core::set_framework_active(const FrameworkId& id, bool active) {
  const FrameworkSlot slot = frameworks_.find(id);
  if (!slot || !frameworks_[slot].known || frameworks_[slot].active == active) return;
  FrameworkEntry& framework = frameworks_[slot];
  framework.active = active;
  framework.fresh = active;
  // A framework that returns has lost the offers that it refused, and perhaps the memory of
  // refusing them.
  if (!active) filters_.drop(slot);
  mark_stale(slot);
}

void Core::suppress(const FrameworkId& id) {
  const FrameworkSlot slot = frameworks_.find(id);
  if (!slot || !frameworks_[slot].known) return;
  frameworks_[slot].suppressed = true;
  mark_stale(slot);
}

void Core::revive(const FrameworkId& id) {
  const FrameworkSlot slot = frameworks_.find(id);
  if (!slot || !frameworks_[slot].known) return;
  filters_.drop(slot);
  frameworks_[slot].suppressed = false;
  frameworks_[slot].fresh = true;
  mark_stale(slot);
}

void Core::set_offer_size(const FrameworkId& id, const OfferSize& size) {
  const FrameworkSlot slot = frameworks_.find(id);
  if (!slot || !frameworks_[slot].known) return;
  FrameworkEntry& framework = frameworks_[slot];
  framework.least = to_bag(size.least, names_);
  framework.most = to_bag(size.most, names_);
  if (is_empty(framework.most)) framework.parts = {};
  framework.exhausted = false;  // It may have a use for the rest that quotas leave.
  framework.fresh = true;
  mark_stale(slot);
}

FrameworkSlot Core::framework_slot(const FrameworkId& id) {
  const FrameworkSlot slot = frameworks_.find(id);
  return slot ? slot : frameworks_.add(id);
}

void Core::leave_role(FrameworkSlot slot) {
  FrameworkEntry& framework = frameworks_[slot];
  if (framework.in_order) order_.erase(slot, framework.standing());
  framework.in_order = false;
  leave_fresh(slot);
  framework.withheld = false;
  framework.exhausted = false;
  roles_.change_use(framework.role, framework.own, framework.own_evictable, subtract);
  roles_.change_ports(framework.role, framework.own_ports, 0);
  roles_.release(framework.role);
  framework.role = {};
  may_have_gained_ = true;
}

void Core::drop_holder(FrameworkSlot slot) {
  const FrameworkEntry& framework = frameworks_[slot];
  if (framework.known || !framework.agents.empty()) return;
  CLUSTER_CHECK(!framework.in_order && !framework.in_fresh,
                "a framework that is forgotten is in no order", framework.id);
  CLUSTER_CHECK(!framework.role, "a framework that is forgotten has left its role", framework.id);
  frameworks_.remove(slot);
}

void Core::set_state(AgentEntry& agent, AgentState state) {
  settled_agents_ -= agent.state == AgentState::settled ? 1 : 0;
  small_agents_ -= agent.state == AgentState::small ? 1 : 0;
  agent.state = state;
  settled_agents_ += state == AgentState::settled ? 1 : 0;
  small_agents_ += state == AgentState::small ? 1 : 0;
}

void Core::shrunk(AgentEntry& agent) {
  if (is_empty(agent.free)) set_state(agent, AgentState::empty);
}

void Core::refresh_state(AgentSlot slot) {
  if (agents_[slot].is_offered()) {
    grown(slot);
  } else {
    set_state(agents_[slot], AgentState::empty);
  }
}

void Core::grown(AgentSlot slot) {
  AgentEntry& agent = agents_[slot];
  if (!agent.is_offered() || agent.state == AgentState::queued || is_empty(agent.free)) return;
  set_state(agent, AgentState::queued);
  queue_.push_back(slot);
}

void Core::mark_stale(FrameworkSlot slot) {
  FrameworkEntry& framework = frameworks_[slot];
  if (framework.stale || !framework.known) return;
  framework.stale = true;
  stale_.push_back(slot);
}

}  // namespace cluster::allocator
