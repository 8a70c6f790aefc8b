// The ledger of room that is held for somebody. Policies decide what to hold, and write rows. The
// ledger says whom a row keeps away, and makes the allocator agree, so that offers and quotas
// respect it too. Pure.
//
// Nothing of it is stored. A new leader derives the rows from the state, or searches again.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/model/booking.hpp"
#include "api/rules/job_names.hpp"
#include "cluster/allocator.hpp"
#include "master/jobs/precedence.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// The policy that has written a row. Where an agent has several rows, they count in this order.
enum class HoldKind : std::uint8_t {
  // These hold a whole agent. Other tasks start there only if they end in time or give way.
  booking,     // A role has reserved it (bookings/bookings.hpp).
  backfill,    // The first gang, or job with a class, waits for it (backfill.hpp).
  preemption,  // Tasks end there for a more important one (room_maker.hpp).
  gathering,   // A class of jobs that smaller tasks overtake waits for it (gathering.hpp).
  // These hold resources, which are charged in the allocator and so are not free.
  restart,  // An instance starts again (kept_rooms.hpp).
  volume,   // An instance returns to its volumes (volume_reservations.hpp).
};

// True if others may still preempt tasks or gather room on an agent with such a row.
constexpr bool is_brief_hold(HoldKind kind) {
  return kind == HoldKind::preemption || kind == HoldKind::gathering;
}

// Names rows that are written and removed together.
struct Holder {
  HoldKind kind = HoldKind::booking;
  std::string name{};
  std::size_t number = 0;
  friend auto operator<=>(const Holder&, const Holder&) = default;
};

struct Hold {
  Holder holder{};

  // These members name the held agent and resources.
  AgentId agent{};  // Empty: a part of the limits of the account's role.
  Resources wanted{};
  Resources held{};  // The allocator has this part of `wanted` as a charge.

  // These members name the role and the task that will use them.
  Account account{};
  StageKey stage{};
  std::uint32_t instance = 0;
  std::shared_ptr<const BookingRecord> booking{};

  // These members say when the row ends.
  std::optional<WallTime> needed_at{};  // Tasks that end by then may start there.
  Time until = time_never;

  // These members rank the row against other tasks and rows.
  Importance importance{};           // A task that could preempt this one takes its resources.
  Precedence precedence{};           // Waiting tasks with a higher one come first.
  std::set<std::string> yielding{};  // These roles do not come first by their smaller share.
  bool is_waiting = false;           // The task can start there, so it is charged before others.
  bool is_move_target = false;
};

using StageId = std::pair<JobId, std::size_t>;

// A copy of the rows that hold whole agents for waiting tasks, which another thread may read.
struct HeldRooms {
  std::vector<Hold> rows;
  std::map<Holder, std::set<StageId>> exempt;
};

// Says for the owner of a job why it cannot use an agent: "it is reserved for training".
std::string why_held(const Hold&, const JobSpec&);

class Ledger {
 public:
  using Rows = std::list<Hold>;

  // The state or view must outlive this object, and is read at every call.
  explicit Ledger(const ClusterState& state) : state_(&state) {}
  explicit Ledger(const ClusterView& view) : state_(&view) {}
  Ledger(Ledger&&) = default;

  // Writing. Only rows that hold resources may be changed in place.

  Hold& add(Hold);  // It charges nothing.
  void add(const HeldRooms&);
  Rows remove(const Holder&);        // For rows that hold whole agents.
  void end_yielding(const Holder&);  // Clears `yielding` of its rows.
  // Removes rows and frees their resources. They still say what was held.
  Rows release(const Holder&, Allocator&);
  // Frees the resources of all rows of a kind on these agents, and returns those rows, which the
  // caller must charge anew. The allocator forgets the charges of an agent that registers again.
  std::vector<Hold*> release_on(const std::set<AgentId>&, HoldKind, Allocator&);
  // The row's former charge must have been freed.
  static void charge(Hold&, Resources, Allocator&);
  static Resources free(Hold&, Allocator&);  // Returns what the row has held.

  // Reading.

  bool has(HoldKind kind) const { return holders_[std::to_underlying(kind)] > 0; }
  bool holds_agents() const;  // True if there are rows that hold whole agents.
  Rows* find(const Holder&);
  const Rows* find(const Holder&) const;
  // Returns the holders of a kind with their rows, in their order.
  auto of(this auto& self, HoldKind kind) {
    const auto next = static_cast<HoldKind>(std::to_underlying(kind) + 1);
    return std::ranges::subrange(self.rows_.lower_bound({kind}), self.rows_.lower_bound({next}));
  }
  std::vector<Holder> holders_named(HoldKind, const std::string& name) const;
  std::span<const Hold* const> on(const AgentId&) const;
  bool has_on(const AgentId&, HoldKind) const;
  std::shared_ptr<const HeldRooms> copy() const;  // It is cheap while nothing changes.

  // Returns the row that keeps a task of the stage from starting on the agent now, or null.
  const Hold* against(const AgentId&, const JobRecord&, std::size_t stage, WallTime now) const;
  // Returns the row for which the stage has to leave the rest of a role's limit, or null.
  const Hold* limit_against(const JobRecord&, std::size_t stage, const Allocator&) const;
  // Lets the stage use held agents while its role's guarantee covers `need`, or its share comes
  // first. Call it before each placement. Returns true if that changes where the stage may start.
  bool review_exemptions(const JobRecord&, std::size_t stage, const Resources& need,
                         const Allocator&);

  // Offers.

  // Says to whose frameworks held agents may be offered: to those of a role, or to nobody.
  std::map<AgentId, std::string> offered_to() const;
  void on_registered(const AgentId&);
  bool is_due() const {
    return is_due_;
  }  // `limit_offers` has to be called before the next offers.
  // Keeps these agents from frameworks. Returns those of which offers have to be taken back.
  std::vector<AgentId> limit_offers(Allocator&);

 private:
  void on_changed(HoldKind);
  bool yields_to(const Hold&, const JobRecord&, std::size_t stage) const;

  std::variant<const ClusterState*, const ClusterView*> state_;
  std::map<Holder, Rows> rows_;                           // No list is empty.
  std::map<AgentId, std::vector<const Hold*>> by_agent_;  // In the order of their holders.
  std::array<std::size_t, std::to_underlying(HoldKind::volume) + 1> holders_{};  // By kind.
  std::map<Holder, std::set<StageId>> exempt_;
  std::map<AgentId, std::string> offered_to_;  // As the allocator knows it.
  bool is_due_ = false;
  mutable std::shared_ptr<const HeldRooms> copy_;
};

}  // namespace cluster::jobs
