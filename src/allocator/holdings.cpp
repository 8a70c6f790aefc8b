// Records which framework holds which resources on whose account, and keeps the sums of them.
#include <algorithm>
#include <utility>

#include "allocator/core.hpp"

namespace cluster::allocator {

void Core::recover(const FrameworkId& framework_id, const AgentId& agent_id,
                   const Resources& returned, Time refuse_until, const Account& account) {
  const AgentSlot agent = agents_.find(agent_id);
  const FrameworkSlot framework = frameworks_.find(framework_id);
  if (!agent || !framework) return;
  frameworks_[framework].parts.erase(agent);
  ResourceVector bag = to_bag(returned, names_);
  const RoleSlot own = frameworks_[framework].role;
  const RoleSlot named = roles_.find(account.role);
  const bool is_own = account.role.empty() || (own && named == own);
  if (is_own || named) {
    const RoleSlot role = account.role.empty() ? RoleSlot() : named;
    const ResourceVector rest =
        release(agent, {framework, role, account.is_evictable, account.is_best_effort}, bag);
    // A framework may have named its own role then and not now, or reversed.
    if (is_own && !is_empty(rest)) {
      release(agent,
              {framework, role ? RoleSlot() : own, account.is_evictable, account.is_best_effort},
              rest);
    }
  }
  if (frameworks_[framework].known && refuse_until > now_ && !is_empty(bag)) {
    filters_.set(agent, framework, refuse_until, std::move(bag));
    ++counters_.filters;
  }
  may_have_gained_ = true;
  grown(agent);
  drop_holder(framework);
}

void Core::charge(const FrameworkId& framework, const AgentId& agent, const Resources& resources,
                  const Account& account) {
  const AgentSlot slot = agents_.find(agent);
  const ResourceVector bag = to_bag(resources, names_);
  if (!slot || is_empty(bag)) return;
  hold(slot, framework_slot(framework), account, bag);
  may_have_gained_ = true;  // Less may be kept for the role's guarantee now.
  shrunk(agents_[slot]);
}

void Core::hold(AgentSlot agent, FrameworkSlot framework, const Account& account,
                const ResourceVector& bag) {
  const RoleSlot role = account.role.empty() ? RoleSlot() : roles_.acquire(account.role);
  hold(agent, {framework, role, account.is_evictable, account.is_best_effort}, bag);
  roles_.release(role);
}

void Core::hold(AgentSlot agent_slot, const Holder& holder, const ResourceVector& bag) {
  AgentEntry& agent = agents_[agent_slot];
  change_usable(agent, subtract);
  auto at = place_of(agent.holdings, holder);
  if (at == agent.holdings.end() || at->holder != holder) {
    at = agent.holdings.insert(at, Holding{holder, {}});
    frameworks_[holder.framework].agents.set(agent_slot, true);
    if (holder.role) roles_.acquire(holder.role);
  }
  add(at->bag.scalars, bag.scalars);
  const std::uint64_t ports = ports_in(at->bag);
  add_compatible(at->bag.others, bag.others);
  change_ports(*at, ports);
  change_sums(agent, holder, bag.scalars, add);

  subtract(agent.free.scalars, bag.scalars);
  if (holder.is_best_effort) borrow(agent, bag.scalars);
  if (!agent.free.others.contains(bag.others)) agent.overlapping = true;
  if (agent.overlapping) {
    recompute_others(agent);
  } else {
    agent.free.others -= bag.others;
  }
  change_usable(agent, add);
  mark_room(agent_slot);
}

ResourceVector Core::release(AgentSlot agent_slot, const Holder& holder,
                             const ResourceVector& bag) {
  AgentEntry& agent = agents_[agent_slot];
  const auto at = find_in(agent.holdings, holder);
  if (at == agent.holdings.end()) return bag;
  // Never returns more than is held: recovering the same resources twice must not create any.
  ResourceVector clipped;
  ResourceVector rest;
  const bool whole = covers(at->bag, bag);
  if (!whole) {
    clipped = common(at->bag, bag);
    rest = bag;
    subtract(rest.scalars, clipped.scalars);
    rest.others -= clipped.others;
  }
  const ResourceVector& back = whole ? bag : clipped;

  change_usable(agent, subtract);
  subtract(at->bag.scalars, back.scalars);
  const std::uint64_t ports = ports_in(at->bag);
  at->bag.others -= back.others;
  change_ports(*at, ports);
  change_sums(agent, holder, back.scalars, subtract);
  if (is_empty(at->bag)) {
    agent.holdings.erase(at);
    const auto other = place_of(agent.holdings, Holder{holder.framework, {}, false});
    if (other == agent.holdings.end() || other->holder.framework != holder.framework) {
      frameworks_[holder.framework].agents.erase(agent_slot);
    }
    roles_.release(holder.role);
  }

  add(agent.free.scalars, back.scalars);
  if (holder.is_best_effort) repay(agent);
  if (agent.overlapping) {
    recompute_others(agent);
  } else {
    agent.free.others += back.others;
  }
  change_usable(agent, add);
  mark_room(agent_slot);
  return rest;
}

void Core::change_sums(AgentEntry& agent, const Holder& holder, const Amounts& amounts,
                       Change change) {
  static const Amounts none;
  FrameworkEntry& framework = frameworks_[holder.framework];
  const Amounts& evictable = holder.is_evictable ? amounts : none;
  change(agent.evictable, evictable);
  if (holder.is_best_effort) {
    change(agent.best_effort, amounts);
    change(best_effort_, amounts);
  }
  if (holder.role) {
    change(framework.foreign, amounts);
    roles_.change_guests(holder.role, amounts, change);
  } else {
    change(framework.own, amounts);
    change(framework.own_evictable, evictable);
  }
  const RoleSlot role = holder.role ? holder.role : framework.role;
  if (role) roles_.change_use(role, amounts, evictable, change);
  mark_stale(holder.framework);
}

void Core::change_ports(const Holding& holding, std::uint64_t before) {
  const std::uint64_t after = ports_in(holding.bag);
  if (after == before) return;
  const Holder& holder = holding.holder;
  FrameworkEntry& framework = frameworks_[holder.framework];
  if (!holder.role) framework.own_ports += after - before;
  roles_.change_ports(holder.role ? holder.role : framework.role, before, after);
}

std::uint64_t Core::ports_of(const std::string& role) const {
  const RoleSlot slot = roles_.find(role);
  return slot ? roles_[slot].ports : 0;
}

std::uint64_t Core::ports_of(const std::string& role, const AgentId& id) const {
  const RoleSlot outer = roles_.find(role);
  const AgentSlot agent = agents_.find(id);
  if (!outer || !agent) return 0;
  std::uint64_t sum = 0;
  for (const auto& [holder, bag] : agents_[agent].holdings) {
    if (roles_.contains(outer, holder.role ? holder.role : frameworks_[holder.framework].role))
      sum += ports_in(bag);
  }
  return sum;
}

void Core::change_usable(const AgentEntry& agent, Change change) {
  if (!agent.active || !roles_.has_guarantees()) return;
  Amounts usable = agent.free.scalars;
  add(usable, agent.evictable);
  for (const Loan& loan : agent.loans) {
    if (loan.lent > 0) subtract(usable, {{loan.name, loan.lent}});
  }
  for (Amount& amount : usable) amount.thousandths = std::max<std::int64_t>(0, amount.thousandths);
  roles_.change_usable(usable, change);
}

void Core::recompute_others(AgentEntry& agent) {
  agent.free.others = agent.total.others;
  for (const Holding& holding : agent.holdings) {
    subtract_compatible(agent.free.others, holding.bag.others);
  }
  if (agent.holdings.empty()) agent.overlapping = false;
}

void Core::mark_room(AgentSlot slot) {
  if (!are_rooms_watched_ || agents_[slot].room_changed) return;
  agents_[slot].room_changed = true;
  changed_rooms_.push_back(slot);
}

std::vector<Allocator::Room> Core::take_changed_rooms() {
  if (!std::exchange(are_rooms_watched_, true)) {
    for (std::uint64_t i = 1; i < agents_.end(); ++i) {
      if (!agents_[AgentSlot(i)].id.empty()) mark_room(AgentSlot(i));
    }
  }
  std::vector<Allocator::Room> rooms;
  for (const AgentId& id : removed_rooms_) {
    if (!agents_.find(id)) rooms.push_back({id, {}});
  }
  for (const AgentSlot slot : changed_rooms_) {
    AgentEntry& agent = agents_[slot];
    // The agent may have been removed, and another one have its slot.
    if (!std::exchange(agent.room_changed, false)) continue;
    rooms.push_back({agent.id, agent.active ? to_resources(agent.free, names_) : Resources()});
  }
  removed_rooms_.clear();
  changed_rooms_.clear();
  return rooms;
}

}  // namespace cluster::allocator
