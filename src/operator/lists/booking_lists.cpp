// Shows the machines that are reserved for roles.
#include <algorithm>

#include "operator/json/json_parts.hpp"
#include "operator/lists/lists.hpp"
#include "operator/lists/text.hpp"

namespace cluster::operators {

Listing list_of(const wire::BookingRows& bookings) {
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
    return {iso_text(at), iso_text(at).substr(0, 16) + "Z"};
  };
  for (const BookingRecord& booking : bookings.rows) {
    const auto count = static_cast<std::int64_t>(booking.agents.size());
    const bool has_less = booking.count > booking.agents.size();
    list.add(
        {booking.name, booking.role, std::string(word_of(booking.state)), minute_cell(booking.from),
         minute_cell(booking.until), Cell::structure(text_of(Json(booking.agents))),
         Cell::number(
             count, has_less ? std::to_string(count) + " of " + std::to_string(booking.count) : ""),
         booking.count == 0 ? Cell::none() : Cell::number(booking.count), booking.resources,
         booking.attributes, booking.message, iso_text(booking.made_at), booking.made_by});
  }
  return list;
}

void add_bookings(wire::AgentRows& agents, const wire::BookingRows& bookings) {
  for (wire::AgentRow& row : agents.rows) {
    for (const BookingRecord& booking : bookings.rows) {
      const bool is_its = booking.state != BookingState::ended &&
                          std::ranges::binary_search(booking.agents, row.record.id.value());
      if (is_its) row.problems.push_back({.kind = "reservation", .message = text_of(booking)});
    }
  }
}

}  // namespace cluster::operators
