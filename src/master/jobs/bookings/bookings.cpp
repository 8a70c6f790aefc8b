#include "master/jobs/bookings/bookings.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/task/spec_rules.hpp"

namespace cluster::jobs {
namespace {

bool has_begun_booking(const Ledger& ledger, const AgentId& agent, const std::string& role,
                       bool is_own) {
  return ledger.has(HoldKind::booking) &&
         std::ranges::any_of(ledger.on(agent), [&](const Hold* row) {
           return row->booking && row->booking->state == BookingState::active &&
                  rules::is_role_within(role, row->account.role) == is_own;
         });
}

}  // namespace

void hold_bookings(std::vector<BookingRecord> all, Ledger& ledger) {
  const Holder holder{HoldKind::booking};
  ledger.remove(holder);
  const auto is_active = [](const BookingRecord& one) { return one.state == BookingState::active; };
  std::ranges::stable_partition(all, is_active);
  for (BookingRecord& one : all) {
    if (one.state == BookingState::ended) continue;
    const auto booking = std::make_shared<const BookingRecord>(std::move(one));
    for (const std::string& agent : booking->agents) {
      ledger.add({.holder = holder,
                  .agent = AgentId(agent),
                  .account = {.role = booking->role},
                  .booking = booking,
                  .needed_at = booking->from});
    }
  }
}

Ledger ledger_of_bookings(const ClusterState& state) {
  Ledger ledger(state);
  hold_bookings(bookings_in(state.documents()), ledger);
  return ledger;
}

Ledger ledger_of_bookings(const ClusterView& view) {
  Ledger ledger(view);
  hold_bookings(bookings_in(view.documents), ledger);
  return ledger;
}

bool is_booked_for(const Ledger& ledger, const AgentId& agent, const std::string& role) {
  return has_begun_booking(ledger, agent, role, true);
}

bool is_booked_for_others(const Ledger& ledger, const AgentId& agent, const std::string& role) {
  return has_begun_booking(ledger, agent, role, false);
}

}  // namespace cluster::jobs
