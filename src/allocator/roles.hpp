// The tree of roles: what each one uses, its weight and its quota, and what the quotas leave.
//
// A guarantee is a quantity over the whole cluster. What must be kept free for a role, its need, is
// the larger of its own unmet guarantee and the sum of the needs directly within it. Only use that
// nobody can evict meets a guarantee here; in exchange, all use that can be evicted counts as free.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "allocator/bag.hpp"
#include "allocator/fair_order.hpp"
#include "allocator/slots.hpp"

namespace cluster::allocator {

struct RoleEntry {
  std::string id;
  RoleSlot parent;             // None for a role at the top.
  std::size_t dependents = 0;  // Calls of `acquire` without `release`.
  std::uint64_t age = 0;
  double weight = 1;
  bool weight_is_set = false;
  bool stale = false;  // In `stale_`.
  std::uint64_t offers = 0;
  std::uint64_t own_offers = 0;  // Made to its own frameworks.

  // Sums over all agents. `use`, `evictable` and `offers` include the roles within it.
  Amounts use;
  Amounts evictable;        // The part of `use` that can be evicted.
  Amounts within;           // The part of `use` that the roles within it have.
  Amounts guests;           // Held on its account by frameworks that named it.
  std::uint64_t ports = 0;  // This includes the roles within it.

  Amounts guarantee;
  Amounts limit;
  Amounts need;
  Amounts need_within;  // Sums the needs of the roles directly within it.

  // The last result of `Roles::left`, for many frameworks that are examined one after another.
  mutable Amounts left{};
  mutable std::uint64_t left_version = 0;

  bool has_quota() const { return !guarantee.empty() || !limit.empty(); }
};

using Change = void (*)(Amounts&, const Amounts&);  // `add` or `subtract`.

class Roles {
 public:
  static constexpr std::int64_t unlimited = std::numeric_limits<std::int64_t>::max();

  // Returns the role, which lasts until `release`, like the roles around it.
  RoleSlot acquire(const std::string& name);
  void acquire(RoleSlot role) { ++roles_[role].dependents; }
  void release(RoleSlot);
  RoleSlot find(const std::string& name) const { return roles_.find(name); }
  const RoleEntry& operator[](RoleSlot role) const { return roles_[role]; }
  std::uint64_t end() const { return roles_.end(); }  // All slots lie in [1, end).

  void set_weight(const std::string& name, double weight);
  void set_quota(const std::string& name, Amounts guarantee, Amounts limit);
  bool has_quotas() const { return quotas_ > 0; }
  bool has_guarantees() const { return !guaranteed_.empty(); }

  void change_use(RoleSlot, const Amounts& use, const Amounts& evictable, Change);
  void change_guests(RoleSlot role, const Amounts& use, Change change) {
    change(roles_[role].guests, use);
  }
  void change_ports(RoleSlot role, std::uint64_t before, std::uint64_t after) {
    for (; role; role = roles_[role].parent) roles_[role].ports += after - before;
  }
  void count_offer(RoleSlot);
  void change_total(const Amounts& amounts, Change change) {
    change(total_, amounts);
    ++version_;
  }
  // `usable` is what is free or can be evicted on active agents. It must be kept up to date while
  // there are guarantees.
  void change_usable(const Amounts& amounts, Change change) {
    change(usable_, amounts);
    ++version_;
  }
  void clear_usable() {
    usable_.clear();
    ++version_;
  }

  // Returns the largest part of the cluster's total in one resource.
  double share(const Amounts&) const;
  RolePlace place(RoleSlot) const;
  // Returns the roles whose place may have changed since the last call.
  std::vector<RoleSlot> take_stale();
  std::vector<std::string> take_changed_quotas();

  // Returns how much more of each resource the role can get. Guarantees only limit use that cannot
  // be evicted.
  const Amounts& left(RoleSlot) const;  // Lists every resource. Valid until the next change.
  // Says which limit or guarantee prevents the role from getting `more`, or returns "".
  std::string refusal(RoleSlot, const Amounts& more, bool is_evictable, const Names&) const;
  // Says which limits and guarantees leave less than `least`, or nothing, of a resource.
  std::vector<std::string> obstacles(RoleSlot, const Amounts& least, const Names&) const;

  // See `Allocator`.
  bool is_guaranteed(RoleSlot, const Amounts& more, RoleSlot against) const;
  bool can_spare(RoleSlot, const Amounts& less, RoleSlot to) const;

  // True if `inner` is `outer` or lies within it.
  bool contains(RoleSlot outer, RoleSlot inner) const;

 private:
  bool is_owed(const RoleEntry&) const;
  void mark_stale(RoleSlot);
  void update_need(RoleSlot);
  void update_needs(RoleSlot role) {
    for (; role; role = roles_[role].parent) update_need(role);
  }

  struct Bound {
    std::int64_t left = unlimited;  // Negative if more is used than the limit.
    RoleSlot role;                  // The one whose limit leaves the least.
  };
  std::int64_t left(RoleSlot, std::uint32_t name) const;
  Bound left_by_limits(RoleSlot, std::uint32_t name) const;
  std::int64_t left_by_guarantees(RoleSlot, std::uint32_t name) const;
  std::string guarantee_text(RoleSlot, std::uint32_t name, const Names&) const;

  Slots<RoleSlot, std::string, RoleEntry> roles_;
  std::uint64_t next_age_ = 1;
  std::uint64_t version_ = 1;  // Changes with everything that `left` depends on.
  std::vector<RoleSlot> stale_;
  // None until the first call of `take_changed_quotas`, which most hosts never make.
  std::optional<std::set<std::string>> changed_quotas_;
  std::size_t quotas_ = 0;
  std::set<std::string> guaranteed_;  // Roles with a guarantee.
  Amounts total_;                     // Sums all agents.
  Amounts usable_;
  Amounts evictable_;  // The part of all use that can be evicted.
  Amounts need_;       // Sums the needs of the roles at the top.
};

}  // namespace cluster::allocator
