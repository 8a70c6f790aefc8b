// The allocator keeps an entry for each agent and framework.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <vector>

#include "allocator/bag.hpp"
#include "allocator/fair_order.hpp"
#include "allocator/slot_map.hpp"
#include "allocator/slots.hpp"
#include "cluster/types.hpp"

namespace cluster::allocator {

// Why an agent is offered or not.
enum class AgentState : std::uint8_t {
  empty,    // Nothing is free, or the agent is inactive or kept.
  queued,   // Waits to be examined.
  small,    // Less than `offer_min` is free.
  settled,  // No framework wants it, or may have it.
};

// Names the framework that holds resources, and on whose account.
struct Holder {
  FrameworkSlot framework;
  RoleSlot role;  // None: the framework's own role, even if it changes.
  bool is_evictable = false;
  bool is_best_effort = false;

  friend auto operator<=>(const Holder&, const Holder&) = default;
};

struct Holding {
  Holder holder;
  ResourceVector bag;  // Granted or used.
};

// The reclaimed capacity of one resource on one agent, in thousandths.
struct Loan {
  std::uint32_t name = 0;
  std::int64_t reserved = 0;  // This and the next are those of `IdleEstimate`.
  std::int64_t idle = 0;
  std::int64_t lent = 0;  // Best-effort tasks hold this, but it is not subtracted from `free`.
};

struct AgentEntry {
  AgentId id;
  bool active = true;
  bool kept = false;
  bool is_limited = false;  // It is offered only to `role`, or to nobody if that is none.
  RoleSlot role;
  bool room_changed = false;  // Since the last `take_changed_rooms`.
  AgentState state = AgentState::empty;
  bool overlapping = false;  // Holdings exceed the total, so `free.others` is computed from them.
  ResourceVector total;
  ResourceVector free;
  Amounts evictable;              // The part of what is held that can be evicted.
  std::vector<Holding> holdings;  // By holder.
  Amounts best_effort;            // The part of what is held that best-effort tasks have.
  std::vector<Loan> loans;        // Empty: the agent has no estimate.

  bool is_offered() const { return active && !kept && (!is_limited || role); }
};

struct FrameworkEntry {
  FrameworkId id;
  // False for a framework that is not added yet, or removed, and still holds resources.
  bool known = false;
  bool active = true;
  bool suppressed = false;
  bool stale = false;     // In `stale_`: its rank or its place in the orders may be wrong.
  bool fresh = false;     // May receive offers again since the last `allocate`.
  bool in_order = false;  // In `order_`, under `rank`.
  bool in_fresh = false;  // In `fresh_`, under `rank`.
  bool withheld = false;  // In `withheld_`.
  // Quotas leave its role nothing that can be offered, so it is in no order. It is withheld, too.
  bool exhausted = false;
  RoleSlot role;
  Rank rank;
  std::uint64_t offers = 0;  // Number of offers made to it so far.
  // Sums over all agents.
  Amounts own;                      // On the account of its own role.
  Amounts own_evictable;            // The part of `own` that can be evicted.
  Amounts foreign;                  // On the account of roles that it named.
  std::uint64_t own_ports = 0;      // They count for its own role.
  SlotMap<AgentSlot, bool> agents;  // It holds something there.
  // `OfferSize`. An empty one means none.
  ResourceVector least;
  ResourceVector most;
  SlotMap<AgentSlot, bool> parts;  // Agents of which it has a part that was not recovered.
  std::uint64_t granted_in = 0;    // The last cycle that granted it something.
  std::uint64_t grants = 0;        // Grants in that cycle.

  bool has_size() const { return !is_empty(least) || !is_empty(most); }
  bool eligible() const { return known && active && !suppressed; }
  Standing standing() const { return {role, rank}; }
};

// Returns where the entry of `holder` is, or belongs, in a vector sorted by holder.
template <class Entries, class Key>
auto place_of(Entries& entries, const Key& holder) {
  return std::lower_bound(entries.begin(), entries.end(), holder,
                          [](const auto& entry, const Key& key) { return entry.holder < key; });
}

// Returns the entry of `holder`, or the end.
template <class Entries, class Key>
auto find_in(Entries& entries, const Key& holder) {
  const auto at = place_of(entries, holder);
  return at != entries.end() && at->holder == holder ? at : entries.end();
}

}  // namespace cluster::allocator
