// The basic types of the protocol: ballots, values and entries.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "cluster/logger.hpp"
#include "cluster/types.hpp"

namespace cluster::replog {

// Greater than every position that a log can reach.
inline constexpr Position no_end(~std::uint64_t{0});

// An entry is sent in one message, whose limit is twice this.
inline constexpr std::size_t entry_size_limit = 16u << 20;

// A leader's right to propose. Ballots are totally ordered, and no two members ever use the same
// one.
struct Ballot {
  std::uint64_t round = 0;  // 0: none.
  NodeId member;

  explicit operator bool() const { return round != 0; }
  friend bool operator==(const Ballot&, const Ballot&) = default;
  friend auto operator<=>(const Ballot&, const Ballot&) = default;
};

// Limits of the two numbers that form a term (see `term_of`).
inline constexpr std::uint64_t member_id_max = 0xffff;
inline constexpr std::uint64_t round_max = (std::uint64_t{1} << 47) - 1;

// Returns the ballot as one number. Terms have the same order as ballots.
inline std::uint64_t term_of(const Ballot& ballot) {
  return (ballot.round << 16) | ballot.member.value();
}

inline Ballot ballot_of(std::uint64_t term) {
  return {.round = term >> 16, .member = NodeId(term & member_id_max)};
}

inline std::string to_field(const Ballot& ballot) {
  return std::to_string(ballot.round) + "." + std::to_string(ballot.member.value());
}

// The purpose of an entry. These values are stored and sent: never renumber them.
enum class Kind : std::uint8_t {
  data = 0,      // An application's data.
  noop = 1,      // Fills a gap that an earlier leader left.
  lead = 2,      // A leader's first own entry. Everything from older leaders lies before it.
  config = 3,    // Sets the members. The data is an encoded `Configuration`.
  truncate = 4,  // Allows everything before a position to be dropped. The data is that position.
  packed = 5,    // An application's data, compressed.
  proposal = 6,  // An encoded `SessionEntry`. Only the session table reads it.
};
inline constexpr std::uint8_t kind_max = 6;

// Returns whether entries of this kind are for the application, not for the log itself.
inline bool is_data(Kind kind) {
  return kind == Kind::data || kind == Kind::packed || kind == Kind::proposal;
}

// Approximate memory use of a value besides its data.
inline constexpr std::size_t value_overhead = 64;

struct Value {
  Kind kind = Kind::data;
  Bytes data;
  // Term of the leader that proposed the value first; 0: a filler, which belongs to no term. Terms
  // never decrease along the log, so a value that an older leader left cannot end up after a newer
  // leader's entries.
  std::uint64_t term = 0;
  // Set at a witness, which does not keep the data. Position, kind and term still identify the
  // value: the leader of a term proposes one value at a position, and a filler has no data.
  bool is_payload_omitted = false;

  // Returns the value as a witness keeps it. Values that the log itself needs keep their data.
  Value bare() const {
    return is_data(kind) ? Value{.kind = kind, .data = {}, .term = term, .is_payload_omitted = true}
                         : *this;
  }
  // Returns whether both are the same value, even if the data of one is omitted.
  bool is_same_as(const Value& other) const {
    return kind == other.kind && term == other.term &&
           (is_payload_omitted || other.is_payload_omitted || data == other.data);
  }

  std::size_t cost() const { return data.size() + value_overhead; }  // Approximate memory use.
  friend bool operator==(const Value&, const Value&) = default;
};

// Positions [first, end).
struct PositionRange {
  Position first;
  Position end;
  friend bool operator==(const PositionRange&, const PositionRange&) = default;
};

// A value accepted at a position by the authority of a ballot.
struct LogEntry {
  Position position;
  Ballot ballot;
  Value value;

  friend bool operator==(const LogEntry&, const LogEntry&) = default;
};

// Encodes the data of a `truncate` entry: 8 bytes, the lowest first.
inline Bytes encode_position(Position position) {
  std::string text(8, '\0');
  for (std::size_t i = 0; i < 8; ++i) text[i] = static_cast<char>(position.value() >> (8 * i));
  return Bytes(std::move(text));
}
// Returns none if the data is not a position.
inline Position decode_position(ByteView data) {
  std::uint64_t number = 0;
  if (data.size() != 8) return Position{};
  for (std::size_t i = 0; i < 8; ++i) {
    number |= std::uint64_t{static_cast<unsigned char>(data[i])} << (8 * i);
  }
  return Position(number);
}

}  // namespace cluster::replog
