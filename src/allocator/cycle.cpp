// One allocation cycle: decides who gets the free resources. Shares are updated first and after
// each grant, so that the next grant of the same cycle uses the new values.
#include <algorithm>
#include <utility>

#include "allocator/core.hpp"
#include "base/check.hpp"

namespace cluster::allocator {

std::vector<Grant> Core::allocate(Time now) {
  now_ = std::max(now_, now);
  ++counters_.cycles;
  last_grants_ = 0;

  std::vector<Grant> grants;
  const std::vector<Filters::Pair> ended = filters_.take_ended(now_);
  refresh_orders();
  offer_queued(grants);
  offer_ended(ended, grants);
  offer_fresh(grants);

  for (const FrameworkSlot slot : in_fresh_) {
    frameworks_[slot].fresh = false;
    frameworks_[slot].in_fresh = false;
  }
  in_fresh_.clear();
  fresh_.clear();
  settle_withheld();
  // Grants marked frameworks as stale, but have already moved them to their new places.
  for (const FrameworkSlot slot : stale_) frameworks_[slot].stale = false;
  stale_.clear();
  CLUSTER_CHECK(settled_agents_ + small_agents_ <= active_agents_,
                "only active agents have something to offer", settled_agents_, small_agents_,
                active_agents_);
  return grants;
}

Time Core::deadline() const { return filters_.first_end(); }

bool Core::below_min(const Amounts& scalars, const Resources& others) const {
  // Quotas may leave only the ports of an offer, which are of no use.
  if (roles_.has_quotas() && is_empty(scalars)) return true;
  if (is_empty(offer_min_)) return false;
  for (const Amount& least : offer_min_.scalars) {
    if (covers(scalars, {least})) return false;
  }
  for (const auto& [name, least] : offer_min_.others.values()) {
    Resources alone;
    alone.set(name, least);
    if (others.contains(alone)) return false;
  }
  return true;
}

bool Core::offerable(AgentEntry& agent) {
  if (is_empty(agent.free)) {
    set_state(agent, AgentState::empty);
  } else if (below_min(agent.free.scalars, agent.free.others)) {
    set_state(agent, AgentState::small);
  } else {
    return true;
  }
  return false;
}

void Core::reduce(Amounts& offer, RoleSlot role) const {
  const Amounts& left = roles_.left(role);
  for (Amount& amount : offer) {
    amount.thousandths = std::min(amount.thousandths, amount_of(left, amount.name));
  }
}

Core::Verdict Core::judge(AgentSlot agent_slot, FrameworkSlot slot) const {
  const AgentEntry& agent = agents_[agent_slot];
  if (agent.is_limited && !roles_.contains(agent.role, frameworks_[slot].role)) return {};
  if (frameworks_[slot].has_size()) return judge_part(agent_slot, slot);
  const ResourceVector* refused = filters_.refused(agent_slot, slot);
  if (refused != nullptr && covers(*refused, agent.free)) return {.is_filtered = true};
  if (!roles_.has_quotas()) return {.is_due = true};
  if (covers(roles_.left(frameworks_[slot].role), agent.free.scalars)) return {.is_due = true};
  Amounts& offer = judged_;
  offer = agent.free.scalars;
  reduce(offer, frameworks_[slot].role);
  const bool is_filtered = refused != nullptr && covers(refused->scalars, offer) &&
                           refused->others.contains(agent.free.others);
  const bool is_useful = !below_min(offer, agent.free.others);
  return {.is_due = is_useful && !is_filtered,
          .is_filtered = is_useful && is_filtered,
          .is_reduced = true};
}

ResourceVector Core::part_of(const AgentEntry& agent, const FrameworkEntry& framework) const {
  return is_empty(framework.most) ? agent.free : common(agent.free, framework.most);
}

Core::Verdict Core::judge_part(AgentSlot agent_slot, FrameworkSlot slot) const {
  const FrameworkEntry& framework = frameworks_[slot];
  if (framework.parts.find(agent_slot) != nullptr) return {};
  const ResourceVector whole = part_of(agents_[agent_slot], framework);
  ResourceVector offer = whole;
  if (roles_.has_quotas()) reduce(offer.scalars, framework.role);
  const bool is_useful = !is_empty(offer.scalars) && covers(offer, framework.least);
  const ResourceVector* refused = filters_.refused(agent_slot, slot);
  const bool is_filtered = is_useful && refused != nullptr && covers(*refused, offer);
  return {.is_due = is_useful && !is_filtered,
          .is_filtered = is_filtered,
          .is_reduced = !covers(offer.scalars, whole.scalars)};
}

bool Core::is_due(AgentSlot agent, FrameworkSlot slot) {
  const Verdict verdict = judge(agent, slot);
  if (verdict.is_reduced) {
    withhold(slot);
    // A small offer may still be of use to a framework that says so.
    const bool has_size = frameworks_[slot].has_size();
    if (!verdict.is_due && !has_size && is_exhausted(frameworks_[slot].role))
      exhausted_.push_back(slot);
  }
  return verdict.is_due;
}

bool Core::is_exhausted(RoleSlot role) const {
  const Amounts& most = roles_.left(role);
  return offer_min_.others.empty() ? below_min(most, {}) : is_empty(most);
}

// Offers the agent until nothing is left or `first()` names no framework. Without quotas, the first
// framework gets everything.
template <class First>
void Core::offer(AgentSlot slot, const First& first, std::vector<Grant>& grants) {
  AgentEntry& agent = agents_[slot];
  ++counters_.considered;
  while (offerable(agent)) {
    const FrameworkSlot framework = first();
    drop_exhausted();
    if (!framework) return set_state(agent, AgentState::settled);
    grants.push_back(grant(slot, framework));
  }
}

void Core::offer_queued(std::vector<Grant>& grants) {
  for (const AgentSlot slot : queue_) {
    const auto first = [&] {
      return order_.first([&](FrameworkSlot candidate) { return is_due(slot, candidate); });
    };
    if (agents_[slot].state == AgentState::queued) offer(slot, first, grants);
  }
  queue_.clear();
}

void Core::offer_ended(const std::vector<Filters::Pair>& ended, std::vector<Grant>& grants) {
  for (auto begin = ended.begin(); begin != ended.end();) {
    const AgentSlot slot = begin->first;
    auto end = begin;
    while (end != ended.end() && end->first == slot) ++end;
    const auto first = [&] {
      FrameworkSlot best = first_fresh(slot);
      for (auto at = begin; at != end; ++at) {
        const FrameworkEntry& candidate = frameworks_[at->second];
        if (!candidate.in_order) continue;
        const bool is_better =
            !best || order_.goes_before(candidate.standing(), frameworks_[best].standing());
        if (is_better && is_due(slot, at->second)) best = at->second;
      }
      return best;
    };
    if (agents_[slot].state == AgentState::settled) offer(slot, first, grants);
    begin = end;
  }
}

void Core::offer_fresh(std::vector<Grant>& grants) {
  for (std::uint64_t i = 1; i < agents_.end() && settled_agents_ > 0 && !fresh_.empty(); ++i) {
    const AgentSlot slot(i);
    if (agents_[slot].state != AgentState::settled) continue;
    offer(
        slot, [&] { return first_fresh(slot); }, grants);
  }
}

FrameworkSlot Core::first_fresh(AgentSlot agent) {
  // Frameworks that are here because quotas left their roles more, and have that now.
  std::vector<FrameworkSlot> done;
  const FrameworkSlot first = fresh_.first([&](FrameworkSlot candidate) {
    const FrameworkEntry& framework = frameworks_[candidate];
    if (framework.fresh || has_gained(framework.role)) return is_due(agent, candidate);
    done.push_back(candidate);
    return false;
  });
  for (const FrameworkSlot slot : done) {
    leave_fresh(slot);
    withhold(slot);
  }
  return first;
}

Grant Core::grant(AgentSlot agent_slot, FrameworkSlot slot) {
  AgentEntry& agent = agents_[agent_slot];
  FrameworkEntry& framework = frameworks_[slot];
  CLUSTER_CHECK(agent.is_offered(), "no inactive or kept agent is offered", agent.id);
  CLUSTER_CHECK(framework.eligible(), "a framework gets offers only while it wants them",
                framework.id);

  ResourceVector bag = part_of(agent, framework);
  if (!is_empty(framework.most)) framework.parts.set(agent_slot, true);
  if (roles_.has_quotas()) reduce(bag.scalars, framework.role);
  std::erase_if(bag.scalars, [](const Amount& amount) { return amount.thousandths <= 0; });
  CLUSTER_CHECK(!is_empty(bag), "each grant takes something, so a cycle ends", agent.id);
  CLUSTER_CHECK(covers(agent.free.scalars, bag.scalars), "only what is free is granted", agent.id);
  Grant grant{framework.id, agent.id, to_resources(bag, names_)};

  hold(agent_slot, {slot, {}, false}, bag);
  ++framework.offers;
  roles_.count_offer(framework.role);
  rerank(slot);
  place_roles(roles_.take_stale());

  if (framework.granted_in != counters_.cycles) framework.grants = 0;
  framework.granted_in = counters_.cycles;
  ++framework.grants;
  ++last_grants_;
  ++counters_.grants;
  return grant;
}

}  // namespace cluster::allocator
