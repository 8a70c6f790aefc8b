#include "sim/schedules/calendar.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <set>
#include <string_view>

#include "base/check.hpp"

namespace cluster::sim {
namespace {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::minutes;

constexpr WallTime utc_of_2026(unsigned month, unsigned day, int hour) {
  return WallTime(std::chrono::sys_days(std::chrono::year(2026) / month / day)) + hours(hour);
}

struct Zone {
  std::string_view name;
  minutes winter{};  // The difference between clocks there and in UTC.
  minutes summer{};
  WallTime summer_begins{};
  WallTime summer_ends{};
};

constexpr std::array<Zone, 4> zones{
    {{.name = ""},
     {.name = "Europe/Berlin",
      .winter = hours(1),
      .summer = hours(2),
      .summer_begins = utc_of_2026(3, 29, 1),
      .summer_ends = utc_of_2026(10, 25, 1)},
     {.name = "America/New_York",
      .winter = -hours(5),
      .summer = -hours(4),
      .summer_begins = utc_of_2026(3, 8, 7),
      .summer_ends = utc_of_2026(11, 1, 6)},
     {.name = "Asia/Kolkata", .winter = minutes(330), .summer = minutes(330)}}};

struct Pattern {
  std::string_view times;
  std::string_view zone{};
  std::vector<int> hours_of_day{};  // None: every hour.
  std::vector<int> minutes_of_hour{};
  // Not zero: the times have this distance, and one of them is `first`.
  minutes interval{};
  WallTime first{};
};

const std::vector<Pattern>& all_patterns() {
  static const std::vector<Pattern> all{
      {.times = "*/40 * * * *", .minutes_of_hour = {0, 40}},
      {.times = "30 * * * *", .zone = "Europe/Berlin", .minutes_of_hour = {30}},
      {.times = "10 * * * *", .zone = "Asia/Kolkata", .minutes_of_hour = {10}},
      {.times = "0,30 1-3 * * *",
       .zone = "Europe/Berlin",
       .hours_of_day = {1, 2, 3},
       .minutes_of_hour = {0, 30}},
      {.times = "0,30 1-3 * * *",
       .zone = "America/New_York",
       .hours_of_day = {1, 2, 3},
       .minutes_of_hour = {0, 30}},
      {.times = "15 */3 * * *",
       .zone = "Europe/Berlin",
       .hours_of_day = {0, 3, 6, 9, 12, 15, 18, 21},
       .minutes_of_hour = {15}},
      {.times = "0 2 * * *", .hours_of_day = {2}, .minutes_of_hour = {0}},
      {.times = "every 45m", .interval = minutes(45)},
      {.times = "R/2026-01-01T00:10:00Z/PT100M",
       .interval = minutes(100),
       .first = utc_of_2026(1, 1, 0) + minutes(10)}};
  return all;
}

minutes offset_at(const Zone& zone, WallTime at) {
  return at >= zone.summer_begins && at < zone.summer_ends ? zone.summer : zone.winter;
}

// Returns the first moment at which clocks show this time, or the one at which they skip it.
WallTime moment_of(const Zone& zone, WallTime shown) {
  for (const minutes offset : {zone.summer, zone.winter}) {
    if (offset_at(zone, shown - offset) == offset) return shown - offset;
  }
  return zone.summer_begins;
}

}  // namespace

ScheduleSettings any_times(Random& random) {
  const Pattern& pattern = all_patterns()[random.below(all_patterns().size())];
  return {.times = std::string(pattern.times), .time_zone = std::string(pattern.zone)};
}

std::vector<WallTime> times_between(const ScheduleSettings& settings, WallTime after,
                                    WallTime until) {
  if (until <= after) return {};
  const auto found = std::ranges::find_if(all_patterns(), [&](const Pattern& one) {
    return one.times == settings.times && one.zone == settings.time_zone;
  });
  static const Pattern frequent{.times = every_minute, .interval = minutes(1)};
  const bool is_frequent = settings.times == frequent.times;
  CLUSTER_CHECK(is_frequent || found != all_patterns().end(), "the schedule is one of these",
                settings.times);
  const Pattern& pattern = is_frequent ? frequent : *found;
  const Zone& zone = *std::ranges::find(zones, pattern.zone, &Zone::name);
  const auto is_minute = [&](minutes minute) {
    return std::ranges::count(pattern.minutes_of_hour, minute.count() % 60) > 0;
  };
  std::set<WallTime> times;
  if (pattern.hours_of_day.empty()) {
    for (WallTime at = std::chrono::floor<minutes>(after); at <= until; at += minutes(1)) {
      const bool is_time =
          pattern.interval == minutes(0)
              ? is_minute(std::chrono::floor<minutes>(at.time_since_epoch()) + offset_at(zone, at))
              : (at - pattern.first) % pattern.interval == minutes(0);
      if (is_time) times.insert(at);
    }
  } else {
    // Clocks show other dates than in UTC on the first and on the last day.
    const WallTime end = std::chrono::floor<days>(until) + days(2);
    for (WallTime day = std::chrono::floor<days>(after) - days(1); day < end; day += days(1)) {
      for (const int hour : pattern.hours_of_day) {
        for (const int minute : pattern.minutes_of_hour) {
          times.insert(moment_of(zone, day + hours(hour) + minutes(minute)));
        }
      }
    }
  }
  return {times.upper_bound(after), times.upper_bound(until)};
}

std::string time_text(WallTime at) {
  const auto day = std::chrono::floor<days>(at);
  const std::chrono::year_month_day date(day);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(at - day).count();
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%04d-%02u-%02uT%02d:%02d:%02dZ",
                static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                static_cast<unsigned>(date.day()), static_cast<int>(seconds / 3600),
                static_cast<int>(seconds / 60 % 60), static_cast<int>(seconds % 60));
  return text.data();
}

}  // namespace cluster::sim
