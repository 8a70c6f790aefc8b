// Converts times between text and numbers, and corrects misspelt words.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Parses what people type: "500ms", "1.5s", "5 min", "1h30m". Numbers need a unit, except 0.
Result<Duration> parse_duration(std::string_view text);
std::string to_text(Duration);  // In the largest unit that gives a whole number: "90s", "2m".

// "2026-01-31T12:00:00.123Z", or "" for no time.
std::string utc_text(WallTime);
// Reads "2026-03-02T08:00:00Z" and all other forms of iso_time.hpp. The default offset is 0.
std::optional<WallTime> parse_utc_time(std::string_view text);

// Returns the known word that was probably meant, or "" if none is similar.
std::string nearest(std::string_view word, const std::vector<std::string>& known);

}  // namespace cluster
