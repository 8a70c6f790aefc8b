#include "cluster/text.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <ctime>

#include "base/text/iso_time.hpp"
#include "base/text/parse.hpp"

namespace cluster {
namespace {

struct DurationUnit {
  std::string_view name;
  double microseconds;
};
// The units of `to_text`. Masters and agents of all versions read them, so there are no others.
constexpr std::array<DurationUnit, 5> duration_units{
    {{"us", 1}, {"ms", 1e3}, {"s", 1e6}, {"m", 60e6}, {"h", 3600e6}}};
// Further spellings that people use, also with an s at the end.
constexpr std::array<DurationUnit, 15> further_units{{{"\u00b5s", 1},
                                                      {"\u03bcs", 1},
                                                      {"microsecond", 1},
                                                      {"msec", 1e3},
                                                      {"millisecond", 1e3},
                                                      {"sec", 1e6},
                                                      {"second", 1e6},
                                                      {"min", 60e6},
                                                      {"minute", 60e6},
                                                      {"hr", 3600e6},
                                                      {"hour", 3600e6},
                                                      {"d", 86400e6},
                                                      {"day", 86400e6},
                                                      {"w", 604800e6},
                                                      {"week", 604800e6}}};
constexpr double duration_max = 1e15;  // In microseconds.
constexpr std::string_view duration_spaces = " \t\r\n";

// Returns the microseconds of a unit; 0: there is no such unit. Capital letters do not matter,
// except that M alone could be months.
double microseconds_of(std::string_view word) {
  std::string unit(word);
  for (char& c : unit) {
    if (c >= 'A' && c <= 'Z' && word != "M") c = static_cast<char>(c - 'A' + 'a');
  }
  for (const DurationUnit& known : duration_units) {
    if (known.name == unit) return known.microseconds;
  }
  for (const DurationUnit& known : further_units) {
    const bool is_plural = known.name.size() > 1 && unit == std::string(known.name) + "s";
    if (known.name == unit || is_plural) return known.microseconds;
  }
  return 0;
}

std::string quoted_start(std::string_view text) {
  constexpr std::size_t shown_max = 40;
  return "'" + std::string(text.substr(0, shown_max)) + (text.size() > shown_max ? "...'" : "'");
}

// The Levenshtein distance, in which swapping two neighbouring characters counts once.
std::size_t distance_of(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> at(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        at[i][j] = i + j;
        continue;
      }
      const std::size_t changed = at[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      at[i][j] = std::min({at[i - 1][j] + 1, at[i][j - 1] + 1, changed});
      const bool is_swap = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (is_swap) at[i][j] = std::min(at[i][j], at[i - 2][j - 2] + 1);
    }
  }
  return at[a.size()][b.size()];
}

}  // namespace

Result<Duration> parse_duration(std::string_view text) {
  const auto wrong = [&](const std::string& what) {
    return Error{Errc::invalid_argument,
                 quoted_start(text) + what +
                     "; write numbers with units (ms, s, min, h, d), as in 90s, 5 min or 1h30m"};
  };
  const auto skip = [](std::string_view& rest, std::string_view characters) {
    rest.remove_prefix(std::min(rest.find_first_not_of(characters), rest.size()));
  };
  double microseconds = 0;
  std::string_view rest = text;
  skip(rest, duration_spaces);
  if (rest.empty()) return wrong(" is not a duration");
  if (rest.substr(0, rest.find_last_not_of(duration_spaces) + 1) == "0") return Duration{};
  if (rest.starts_with('P') || rest.starts_with('p')) {
    const auto period = parse_iso_period(rest);
    if (!period) return wrong(" is not a duration");
    if (period->months != 0) return wrong(" has months or years, whose length varies");
    microseconds = static_cast<double>((period->rest + period->days).count());
    rest = {};
  }
  while (!rest.empty()) {
    const double number = take_number<double>(rest).value_or(-1);
    if (!std::isfinite(number) || number < 0) return wrong(" is not a duration");
    skip(rest, duration_spaces);
    const std::string_view unit = rest.substr(0, rest.find_first_of(" \t\r\n,0123456789"));
    if (unit.empty()) return wrong(rest.empty() ? " has no unit at its end" : " is not a duration");
    const double factor = microseconds_of(unit);
    if (factor == 0) return wrong(" is not a duration");
    microseconds += number * factor;
    rest.remove_prefix(unit.size());
    skip(rest, duration_spaces);
    if (rest.starts_with(',')) rest.remove_prefix(1);
    skip(rest, duration_spaces);
  }
  if (microseconds > duration_max) {
    return Error{Errc::invalid_argument, quoted_start(text) + " is too long; the most is 277777h"};
  }
  return Duration(static_cast<Duration::rep>(std::llround(microseconds)));
}

std::string to_text(Duration duration) {
  const auto n = duration.count();
  for (auto at = duration_units.rbegin(); at != duration_units.rend(); ++at) {
    const auto unit = static_cast<Duration::rep>(at->microseconds);
    if (n != 0 && n % unit == 0) return std::to_string(n / unit) + std::string(at->name);
  }
  return "0s";
}

std::string utc_text(WallTime at) {
  if (at == WallTime{}) return "";
  const auto milliseconds = at.time_since_epoch().count();
  const std::time_t seconds = milliseconds / 1000;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  char text[64];
  const auto size = std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
  std::snprintf(text + size, sizeof text - size, ".%03dZ", static_cast<int>(milliseconds % 1000));
  return text;
}

std::optional<WallTime> parse_utc_time(std::string_view text) {
  const auto time = parse_iso_time(text);
  return time ? std::optional(time->utc()) : std::nullopt;
}

std::string nearest(std::string_view word, const std::vector<std::string>& known) {
  constexpr std::size_t word_size_max = 100;  // Longer words are no typing errors.
  if (word.size() > word_size_max) return "";
  std::string best;
  std::size_t best_distance = std::max<std::size_t>(1, word.size() / 3) + 1;
  for (const std::string& candidate : known) {
    const auto distance = distance_of(word, candidate);
    if (distance < best_distance) {
      best = candidate;
      best_distance = distance;
    }
  }
  return best;
}

}  // namespace cluster
