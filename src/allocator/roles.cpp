#include "allocator/roles.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/check.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::allocator {

RoleSlot Roles::acquire(const std::string& name) {
  RoleSlot role = roles_.find(name);
  if (!role) {
    const std::string_view around = rules::role_around(name);
    const RoleSlot parent = around.empty() ? RoleSlot() : acquire(std::string(around));
    role = roles_.add(name);
    roles_[role].parent = parent;
    roles_[role].age = next_age_++;
    mark_stale(role);
  }
  acquire(role);
  return role;
}

void Roles::release(RoleSlot role) {
  while (role) {
    RoleEntry& entry = roles_[role];
    CLUSTER_CHECK(entry.dependents > 0, "a role is released as often as it was acquired", role);
    if (--entry.dependents > 0) return;
    CLUSTER_CHECK(!entry.has_quota(), "a role with a quota is kept", entry.id);
    CLUSTER_CHECK(entry.ports == 0, "a role that is forgotten holds no ports", entry.id);
    const RoleSlot parent = entry.parent;
    roles_.remove(role);
    role = parent;
  }
}

void Roles::set_weight(const std::string& name, double weight) {
  const RoleSlot role = acquire(name);
  roles_[role].weight = weight;
  mark_stale(role);
  if (std::exchange(roles_[role].weight_is_set, true)) release(role);
}

void Roles::set_quota(const std::string& name, Amounts guarantee, Amounts limit) {
  const RoleSlot role = acquire(name);
  RoleEntry& entry = roles_[role];
  const bool had_quota = entry.has_quota();
  ++version_;
  entry.guarantee = std::move(guarantee);
  entry.limit = std::move(limit);
  if (changed_quotas_) changed_quotas_->insert(name);
  if (entry.guarantee.empty()) {
    guaranteed_.erase(name);
  } else {
    guaranteed_.insert(name);
  }
  update_needs(role);
  mark_stale(role);
  if (entry.has_quota() && !had_quota) {
    ++quotas_;
    acquire(role);
  }
  if (!entry.has_quota() && had_quota) {
    --quotas_;
    release(role);
  }
  release(role);
}

void Roles::change_use(RoleSlot role, const Amounts& use, const Amounts& evictable, Change change) {
  mark_stale(role);
  ++version_;
  change(evictable_, evictable);
  for (RoleSlot at = role; at; at = roles_[at].parent) {
    change(roles_[at].use, use);
    if (changed_quotas_ && roles_[at].has_quota()) changed_quotas_->insert(roles_[at].id);
    change(roles_[at].evictable, evictable);
    if (roles_[at].parent) change(roles_[roles_[at].parent].within, use);
  }
  if (has_guarantees()) update_needs(role);
}

void Roles::count_offer(RoleSlot role) {
  mark_stale(role);
  ++roles_[role].own_offers;
  for (; role; role = roles_[role].parent) ++roles_[role].offers;
}

double Roles::share(const Amounts& amounts) const {
  double dominant = 0;
  auto total = total_.begin();
  for (const Amount& amount : amounts) {
    while (total != total_.end() && total->name < amount.name) ++total;
    if (total == total_.end()) break;
    if (total->name != amount.name || total->thousandths <= 0) continue;
    dominant = std::max(dominant, static_cast<double>(amount.thousandths) /
                                      static_cast<double>(total->thousandths));
  }
  return dominant;
}

RolePlace Roles::place(RoleSlot slot) const {
  const RoleEntry& role = roles_[slot];
  const double used = share(role.use);
  double own = used;
  if (!role.within.empty()) {
    Amounts rest = role.use;
    subtract(rest, role.within);
    own = share(rest);
  }
  return {.parent = role.parent,
          .rank = {used / role.weight, role.offers, role.age},
          .own = {own, role.own_offers, role.age},
          .is_owed = is_owed(role)};
}

std::vector<RoleSlot> Roles::take_stale() {
  std::vector<RoleSlot> stale;
  for (const RoleSlot role : stale_) {
    // The slot may have been reused, and then be in the list twice.
    if (std::exchange(roles_[role].stale, false)) stale.push_back(role);
  }
  stale_.clear();
  return stale;
}

std::vector<std::string> Roles::take_changed_quotas() {
  std::vector<std::string> names;
  if (changed_quotas_) names.assign(changed_quotas_->begin(), changed_quotas_->end());
  changed_quotas_.emplace();
  return names;
}

void Roles::mark_stale(RoleSlot role) {
  for (; role && !roles_[role].stale; role = roles_[role].parent) {
    roles_[role].stale = true;
    stale_.push_back(role);
  }
}

}  // namespace cluster::allocator
