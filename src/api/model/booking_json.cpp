#include "api/model/booking.hpp"
#include "base/field_json.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

// Without the milliseconds.
std::string second_text(WallTime at) { return utc_text(at).substr(0, 19) + "Z"; }

}  // namespace

std::string to_json(const BookingRecord& record) { return fields::text_with_newer(record); }

Result<BookingRecord> parse_booking_record(std::string_view json) {
  return fields::read_with_newer<BookingRecord>(json, "the reservation's data");
}

std::string document_of_booking(std::string_view name) { return documents::bookings.name_of(name); }

std::optional<std::string> booking_of_document(std::string_view document) {
  return documents::bookings.key_of(document);
}

std::string text_of(const BookingRecord& booking) {
  std::string text = "reserved for " + booking.role;
  if (booking.state == BookingState::planned) text += " from " + second_text(booking.from);
  return text + (booking.until == WallTime() ? "" : " until " + second_text(booking.until));
}

}  // namespace cluster
