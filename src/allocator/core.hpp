// Implements `cluster::Allocator`; include/cluster/allocator.hpp describes each call.
//
// The cost of a cycle depends on what changed. After each `allocate`, every agent with free
// resources is settled: no framework that may receive offers wants it, because of filters, or may
// have it, because of quotas. An agent is examined again only in four cases:
//   its free resources grew, or it is new  -> `queue_`: all frameworks, in fair order
//   a filter on it ended                   -> only that framework
//   a framework may receive offers again   -> only such frameworks (`fresh_`), all settled agents
//   quotas leave a framework's role more   -> the same, until the role has got that
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "allocator/bag.hpp"
#include "allocator/entries.hpp"
#include "allocator/fair_order.hpp"
#include "allocator/filters.hpp"
#include "allocator/roles.hpp"
#include "allocator/slots.hpp"
#include "cluster/allocator.hpp"

namespace cluster::allocator {

class Core {
 public:
  explicit Core(const AllocatorOptions& options);

  void set_weight(const std::string& role, double weight);
  void set_quota(const std::string& role, const RoleQuota&);

  void add_agent(const AgentId&, const Resources& total, const std::vector<Allocator::Usage>& used);
  void remove_agent(const AgentId&);
  void set_agent_active(const AgentId&, bool active);
  void set_kept(const AgentId&, bool is_kept);
  void set_offered_to(const AgentId&, const std::optional<std::string>& role);

  void set_idle(const AgentId&, const std::optional<IdleEstimate>&);
  Resources reclaimed(const AgentId&) const;
  std::optional<BestEffortRoom> best_effort_room(const AgentId&) const;
  bool has_best_effort() const { return !is_empty(best_effort_); }

  void add_framework(const FrameworkId&, const std::string& role);
  void remove_framework(const FrameworkId&);
  void set_framework_active(const FrameworkId&, bool active);
  void suppress(const FrameworkId&);
  void revive(const FrameworkId&);
  void set_offer_size(const FrameworkId&, const OfferSize&);

  void recover(const FrameworkId&, const AgentId&, const Resources& returned, Time refuse_until,
               const Account&);
  void charge(const FrameworkId&, const AgentId&, const Resources&, const Account&);

  // These bring the order up to date first, which changes no result.
  std::optional<ClaimRefusal> claim(const Claim&);
  std::optional<ClaimRefusal> refusal_of(const Claim&);
  bool goes_before(const std::string& role, const std::string& other);

  bool is_guaranteed(const std::string& role, const Resources& more, const std::string& against);
  bool can_spare(const std::string& role, const Resources& less, const std::string& to);
  std::vector<Allocator::Room> take_changed_rooms();
  std::vector<std::string> take_changed_quotas() { return roles_.take_changed_quotas(); }

  std::vector<Grant> allocate(Time now);
  Time deadline() const;

  std::string explain(const FrameworkId&) const;
  double dominant_share(const FrameworkId&) const;
  Resources available(const AgentId&) const;
  Resources allocated(const FrameworkId&) const;
  std::vector<RoleUse> role_uses() const;
  std::uint64_t total_ports() const { return total_ports_; }
  std::uint64_t ports_of(const std::string& role) const;
  std::uint64_t ports_of(const std::string& role, const AgentId&) const;
  Metrics metrics() const;

 private:
  struct Counters {
    std::uint64_t cycles = 0;
    std::uint64_t considered = 0;  // Agents examined.
    std::uint64_t grants = 0;
    std::uint64_t filters = 0;  // Filters set so far.
  };

  // The frameworks of a role whose offers quotas reduced or prevented.
  struct Withheld {
    std::vector<FrameworkSlot> frameworks;
    // The rest that quotas left of each resource. All settled agents were examined when they left
    // that much or more.
    Amounts left;
  };

  // Whether a framework is to be offered an agent, if nobody goes before it.
  struct Verdict {
    bool is_due = false;
    bool is_filtered = false;
    bool is_reduced = false;  // Quotas take something from the offer, or all of it.
  };

  // State (core.cpp).
  FrameworkSlot framework_slot(const FrameworkId&);  // Adds an unknown framework as a mere holder.
  void leave_role(FrameworkSlot);
  void drop_holder(FrameworkSlot);  // Removes a framework that is unknown and holds nothing.
  void set_state(AgentEntry&, AgentState);
  void refresh_state(AgentSlot);  // After it became active, inactive, kept or no longer kept.
  void shrunk(AgentEntry&);
  void grown(AgentSlot);
  void mark_stale(FrameworkSlot);

  // These keep the holdings (holdings.cpp).
  void hold(AgentSlot, FrameworkSlot, const Account&, const ResourceVector&);
  void hold(AgentSlot, const Holder&, const ResourceVector&);
  ResourceVector release(AgentSlot, const Holder&, const ResourceVector&);  // Returns the rest.
  void change_sums(AgentEntry&, const Holder&, const Amounts&, Change);
  void change_ports(const Holding&, std::uint64_t before);
  void change_usable(const AgentEntry&, Change);
  void recompute_others(AgentEntry&);
  void mark_room(AgentSlot);

  // Reclaimed capacity (loans.cpp).
  void set_loans(AgentSlot, std::vector<Loan>);
  static void borrow(AgentEntry&, const Amounts& added);  // After best-effort holdings grew.
  static void repay(AgentEntry&);                         // After they shrank.
  static ResourceVector free_for_best_effort(const AgentEntry&);

  // Claims (claims.cpp).
  std::optional<ClaimRefusal> examine(const Claim&,
                                      const ResourceVector&);  // None: it may have it.
  std::string shortage(const AgentEntry&, const ResourceVector&, const Account&) const;
  FrameworkSlot first_before(AgentSlot, const Holder&);

  // The orders (orders.cpp).
  void refresh_orders();
  void refresh_membership(FrameworkSlot);
  void rerank(FrameworkSlot);
  void place_roles(const std::vector<RoleSlot>&);
  void enter_fresh(FrameworkSlot);
  void leave_fresh(FrameworkSlot);
  void withhold(FrameworkSlot);
  void readmit_withheld();
  void settle_withheld();  // Ends a cycle: sets `Withheld::left`.
  void drop_exhausted();
  bool has_gained(RoleSlot) const;  // Since `Withheld::left` was set.

  // The cycle (cycle.cpp).
  bool offerable(AgentEntry&);
  bool below_min(const Amounts&, const Resources& others) const;
  void reduce(Amounts& offer, RoleSlot) const;  // To what the quotas leave.
  Verdict judge(AgentSlot, FrameworkSlot) const;
  Verdict judge_part(AgentSlot, FrameworkSlot) const;  // The framework's offers have a size.
  ResourceVector part_of(const AgentEntry&, const FrameworkEntry&) const;
  bool is_due(AgentSlot, FrameworkSlot);  // Remembers what quotas withhold.
  bool is_exhausted(RoleSlot) const;
  FrameworkSlot first_fresh(AgentSlot);
  template <class First>
  void offer(AgentSlot, const First& first, std::vector<Grant>&);
  void offer_queued(std::vector<Grant>&);
  void offer_ended(const std::vector<Filters::Pair>&, std::vector<Grant>&);
  void offer_fresh(std::vector<Grant>&);
  Grant grant(AgentSlot, FrameworkSlot);

  std::string explain_filters(FrameworkSlot) const;

  Names names_;
  ResourceVector offer_min_;
  Slots<AgentSlot, AgentId, AgentEntry> agents_;
  Slots<FrameworkSlot, FrameworkId, FrameworkEntry> frameworks_;
  Roles roles_;
  Filters filters_;
  Amounts best_effort_;  // The sum over all agents.
  std::uint64_t total_ports_ = 0;
  std::uint64_t next_age_ = 1;
  Time now_ = Time::min();  // The time of the last `allocate`.

  std::vector<AgentSlot> queue_;
  std::vector<FrameworkSlot> stale_;
  bool all_stale_ = false;  // The cluster's total changed, and with it every share.
  FairOrder order_;         // All eligible frameworks, except exhausted ones.
  FairOrder fresh_;         // A part of them, which is examined for all settled agents.
  std::vector<FrameworkSlot> in_fresh_;

  std::map<RoleSlot, Withheld> withheld_;
  std::vector<FrameworkSlot> exhausted_;  // They leave the orders after the present search.
  bool is_withheld_stale_ = false;        // Quotas reduced offers since `Withheld::left` was set.
  bool may_have_gained_ = false;          // Quotas may leave somebody more than before.

  bool are_rooms_watched_ = false;
  std::vector<AgentSlot> changed_rooms_;
  std::set<AgentId> removed_rooms_;

  std::size_t known_frameworks_ = 0;
  std::size_t active_agents_ = 0;
  std::size_t settled_agents_ = 0;
  std::size_t small_agents_ = 0;
  std::size_t limited_agents_ = 0;
  std::uint64_t last_grants_ = 0;  // By the last cycle.
  Counters counters_;
  mutable Amounts judged_;  // Only `judge` uses it, again and again, to save allocations.
};

}  // namespace cluster::allocator
