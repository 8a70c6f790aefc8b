// Shows the machines that are reserved for roles.
#include <algorithm>

#include "api/lists/json/json_parts.hpp"
#include "api/lists/lists.hpp"
#include "api/lists/resource_lists.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster {

Listing list_of(const std::vector<AgentReservation>& bookings) {
  Listing list({{"name", "RESERVATION"},
                {"role", "ROLE"},
                {"state", "STATE"},
                {"from", "FROM"},
                {"until", "UNTIL"},
                {"agents", ""},
                {"count", "AGENTS"},
                {"wanted", ""},
                {"resources", ""},
                {"attributes", ""},
                {"message", "MESSAGE"},
                {"made_at", ""},
                {"made_by", ""}});
  const auto minute_cell = [](WallTime at) -> Cell {
    if (at == WallTime()) return Cell::none();
    return {utc_text(at), utc_text(at).substr(0, 16) + "Z"};
  };
  for (const AgentReservation& booking : bookings) {
    const auto count = static_cast<std::int64_t>(booking.agents.size());
    const bool has_less = booking.count > booking.agents.size();
    list.add(
        {booking.name, booking.role, std::string(word_of(booking.state)),
         minute_cell(booking.begins), minute_cell(booking.ends.value_or(WallTime())),
         Cell::structure(operators::text_of(operators::Json(booking.agents))),
         Cell::number(
             count, has_less ? std::to_string(count) + " of " + std::to_string(booking.count) : ""),
         booking.count == 0 ? Cell::none() : Cell::number(booking.count),
         booking.resources.to_string(), booking.attributes, booking.message,
         utc_text(booking.created_at), booking.created_by});
  }
  return list;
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

static_assert(Words<BookingState>::all == Words<AgentReservationState>::all);

AgentReservation info_of(BookingRecord booking) {
  AgentReservation reservation{.name = std::move(booking.name),
                               .role = std::move(booking.role),
                               .state = static_cast<AgentReservationState>(booking.state),
                               .begins = booking.from,
                               .count = booking.count,
                               .attributes = std::move(booking.attributes),
                               .agents = std::move(booking.agents),
                               .message = std::move(booking.message),
                               .created_at = booking.made_at,
                               .created_by = std::move(booking.made_by)};
  if (booking.until != WallTime()) reservation.ends = booking.until;
  if (auto resources = Resources::parse(booking.resources))
    reservation.resources = *std::move(resources);
  return reservation;
}

Listing list_of(const wire::BookingRows& bookings) {
  std::vector<AgentReservation> records;
  records.reserve(bookings.rows.size());
  for (const auto& row : bookings.rows) records.push_back(info_of(row));
  return cluster::list_of(records);
}

}  // namespace cluster::operators
