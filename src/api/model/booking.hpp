// A role can have whole agents for itself for a time: `cluster reserve`
// (docs/operations/quotas-and-priorities.md). In the source this is a booking, because a
// `Reservation` is a part of one agent's resources.
//
// The state stores a booking as a document (`DocumentRecord`) that the job scheduler carries out.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class BookingState : std::uint8_t {
  planned = 0,  // Only tasks start that end before, or can be evicted.
  active = 1,   // The agents run only tasks of the role.
  ended = 2,    // It has no effect, and is removed later.
};

struct BookingRecord {
  std::string name{};
  std::string role{};
  WallTime from{};
  WallTime until{};         // 0: until it is removed.
  std::uint32_t count = 0;  // The number of agents. 0: as many as have `resources`.
  std::string resources{};  // "cpus:40;gpus:8"
  std::map<std::string, std::string> attributes{};  // Only agents with these are chosen.
  std::vector<std::string> agents{};                // The ids of the chosen ones, sorted.
  BookingState state = BookingState::planned;
  std::string message{};  // Why it has fewer agents than it should.
  WallTime made_at{};
  std::string made_by{};
  // Fields that only newer versions know. Masters of this version never change such a booking.
  std::map<std::string, std::string> newer{};
  // `newer` is missing on purpose: its entries stand beside the others.
  CLUSTER_FIELDS(name, role, from, until, count, resources, attributes, agents, state, message,
                 made_at, made_by)
  friend bool operator==(const BookingRecord&, const BookingRecord&) = default;
};

// For documents. What this version does not understand is kept in `newer`.
std::string to_json(const BookingRecord&);
Result<BookingRecord> parse_booking_record(std::string_view json);

std::string document_of_booking(std::string_view name);
// Returns the booking that a document stores; none if it stores something else.
std::optional<std::string> booking_of_document(std::string_view document);

// "reserved for training from 2026-01-30T20:00:00Z until 2026-02-01T00:00:00Z"
std::string text_of(const BookingRecord&);

namespace documents {
inline constexpr DocumentKind<BookingRecord> bookings{
    .prefix = "reservation/", .decode = parse_booking_record, .encode = to_json};
}  // namespace documents

// Returns all that can be read.
template <class Source>
std::vector<BookingRecord> bookings_in(const Source& source) {
  std::vector<BookingRecord> all;
  for (const auto& booking : documents::bookings.all(source)) all.push_back(*booking);
  return all;
}

}  // namespace cluster

template <>
struct cluster::Words<cluster::BookingState> {
  static constexpr std::array<std::string_view, 3> all{"planned", "active", "ended"};
};
