// The parser of times and periods for all commands, files and APIs: RFC 3339 and the usual forms of
// ISO 8601.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "cluster/types.hpp"

namespace cluster {

struct IsoTime {
  std::chrono::local_time<std::chrono::milliseconds> local{};  // As it is written.
  std::optional<std::chrono::minutes> offset{};                // From UTC; none: the text has none.
  bool has_time = false;                                       // False: the text is only a date.

  // A time without an offset is taken as UTC.
  WallTime utc() const {
    return WallTime(local.time_since_epoch()) - offset.value_or(std::chrono::minutes(0));
  }
};

// Dates:   2026-03-02, 20260302, 2026-061, 2026-W10-1
// Times:   after T, t or a space: 08, 08:00, 08:00:00.5, 080000,5, 24:00
// Offsets: Z, z, UTC, GMT, +01, +0100, +01:00, also after a space
std::optional<IsoTime> parse_iso_time(std::string_view text);

struct IsoPeriod {
  std::int64_t months = 0;
  std::chrono::days days{};
  Duration rest{};
};

// Reads "P1M", "P2W", "PT2H30M" or "PT0.5H". Years and months have no fractions, and no part is
// longer than about 2,000 years.
std::optional<IsoPeriod> parse_iso_period(std::string_view text);

}  // namespace cluster
