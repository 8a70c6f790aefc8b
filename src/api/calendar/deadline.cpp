#include "api/calendar/deadline.hpp"

#include <array>
#include <chrono>
#include <optional>

#include "api/calendar/time_zone.hpp"
#include "api/calendar/times.hpp"
#include "base/text/iso_time.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::schedules {
namespace {

struct TimeOfDay {
  unsigned hour = 0;
  unsigned minute = 0;
};

std::optional<unsigned> read_part(std::string_view digits, unsigned most) {
  const auto value = to_number<unsigned>(digits);
  return value && *value <= most ? value : std::nullopt;
}

std::optional<TimeOfDay> read_time_of_day(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == text.npos || colon > 2 || text.size() != colon + 3) return std::nullopt;
  const auto hour = read_part(text.substr(0, colon), 23);
  const auto minute = read_part(text.substr(colon + 1), 59);
  if (!hour || !minute) return std::nullopt;
  return TimeOfDay{.hour = *hour, .minute = *minute};
}

// Returns the number of a day by its name or the beginning of it: 0 for "sun".
std::optional<unsigned> read_day(std::string_view word) {
  constexpr std::array<std::string_view, 7> days{"SUNDAY",   "MONDAY", "TUESDAY", "WEDNESDAY",
                                                 "THURSDAY", "FRIDAY", "SATURDAY"};
  const std::string name = upper_case(word);
  for (unsigned i = 0; i < days.size(); ++i) {
    if (name.size() >= 3 && days[i].starts_with(name)) return i;
  }
  return std::nullopt;
}

}  // namespace

Result<WallTime> resolve_time(const std::string& text, const std::string& time_zone,
                              WallTime after) {
  if (parse_utc_time(text)) {
    const auto moment = resolve_deadline(text, time_zone, after);
    if (!moment) return moment.error();
    return *parse_utc_time(*moment);
  }
  std::string_view clock = text;
  std::optional<unsigned> day;
  if (const std::size_t space = text.find(' '); space != text.npos) {
    day = read_day(clock.substr(0, space));
    if (day) clock.remove_prefix(space + 1);
  }
  const bool is_end_of_day = clock == "24:00";
  const auto time = read_time_of_day(is_end_of_day ? "00:00" : clock);
  if (!time) {
    return Error{Errc::invalid_argument,
                 "\"" + text.substr(0, 60) +
                     "\" is no time; write one such as \"20:00\", \"fri 20:00\" or \"2026-01-31 "
                     "20:00\""};
  }
  if (day && is_end_of_day) day = (*day + 1) % 7;
  const std::string times = std::to_string(time->minute) + " " + std::to_string(time->hour) +
                            " * * " + (day ? std::to_string(*day) : "*");
  const auto rule = Times::parse({.times = times, .time_zone = time_zone});
  if (!rule) return rule.error();
  const auto next = rule->next(after);
  if (!next) return Error{Errc::invalid_argument, "there is no such time any more"};
  return *next;
}

bool is_time_of_day(std::string_view deadline) { return read_time_of_day(deadline).has_value(); }

Result<std::string> resolve_deadline(const std::string& deadline, const std::string& time_zone,
                                     WallTime after) {
  if (deadline.empty()) return std::string();
  if (const auto time = read_time_of_day(deadline)) {
    const std::string daily =
        std::to_string(time->minute) + " " + std::to_string(time->hour) + " * * *";
    const auto times = Times::parse({.times = daily, .time_zone = time_zone});
    if (!times) return times.error();
    const auto next = times->next(after);
    if (!next) return Error{Errc::invalid_argument, "deadline: there is no such time any more"};
    return iso_time(*next);
  }
  const auto time = parse_iso_time(deadline);
  if (!time) {
    return Error{Errc::invalid_argument,
                 "deadline: \"" + deadline.substr(0, 60) +
                     "\" is no time; write one such as \"06:00\" or \"2026-01-31T06:00:00Z\""};
  }
  if (time->offset) return iso_time(time->utc());
  const auto zone = TimeZone::find(time_zone);
  if (!zone) return Error{zone.error().code, "time_zone: " + zone.error().context};
  const auto civil = std::chrono::floor<std::chrono::seconds>(time->local.time_since_epoch());
  return iso_time(zone->moment(CivilTime(civil)));
}

}  // namespace cluster::schedules
