// Shows the machines that are reserved for roles.
#include <algorithm>

#include "api/lists/lists.hpp"
#include "api/lists/resource_lists.hpp"
#include "api/lists/tables.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster {

Listing list_of(const std::vector<AgentReservation>& bookings) {
  return operators::reservation_row_table().list(bookings);
}

void note_reservations(std::vector<AgentInfo>& agents,
                       const std::vector<AgentReservation>& reservations) {
  for (const AgentReservation& one : reservations) {
    if (one.state == AgentReservationState::ended) continue;
    const std::string text = text_of(BookingRecord{.role = one.role,
                                                   .from = one.begins,
                                                   .until = one.ends.value_or(WallTime()),
                                                   .state = static_cast<BookingState>(one.state)});
    for (AgentInfo& agent : agents) {
      if (!std::ranges::binary_search(one.agents, agent.id.value())) continue;
      agent.problems.push_back({.kind = "reservation", .message = text});
    }
  }
}

}  // namespace cluster

namespace cluster::operators {
namespace {

std::optional<WithText<WallTime>> shown_minute(WallTime at) {
  return null_unless(at != WallTime(), with_text(at, utc_text(at).substr(0, 16) + "Z"));
}

WithText<std::size_t> shown_agent_count(const AgentReservation& booking) {
  const std::size_t count = booking.agents.size();
  if (booking.count <= count) return {count, ""};
  return {count, std::to_string(count) + " of " + std::to_string(booking.count)};
}

}  // namespace

const FieldTable<AgentReservation>& reservation_row_table() {
  using Row = AgentReservation;
  static const auto& table = *new FieldTable<Row>(
      "ReservationRow", "A reservation of whole agents.",
      {{"name", &Row::name, "RESERVATION"},
       {"role", &Row::role, "ROLE"},
       {"state", &Row::state, "STATE"},
       {"from", [](const Row& row) { return shown_minute(row.begins); }, "FROM"},
       {"until", [](const Row& row) { return shown_minute(row.ends.value_or(WallTime())); },
        "UNTIL"},
       {"agents", &Row::agents},
       {"count", shown_agent_count, "AGENTS"},
       {"wanted", or_null(&Row::count)},
       {"resources", &Row::resources},
       {"attributes", &Row::attributes},
       {"message", &Row::message, "MESSAGE"},
       {"made_at", &Row::created_at},
       {"made_by", &Row::created_by}});
  return table;
}

Listing list_of(const wire::BookingRows& bookings) {
  std::vector<AgentReservation> records;
  records.reserve(bookings.rows.size());
  for (const auto& row : bookings.rows) records.push_back(info_of(row));
  return cluster::list_of(records);
}

}  // namespace cluster::operators
