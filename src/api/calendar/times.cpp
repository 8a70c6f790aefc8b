#include "api/calendar/times.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

#include "base/task/spec_rules.hpp"
#include "base/text/iso_time.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::schedules {
namespace {

namespace chrono = std::chrono;

// Ids of runs have four digits for the year.
constexpr Seconds times_end{chrono::sys_days(chrono::year(10'000) / 1 / 1)};
constexpr Duration interval_max = chrono::hours(24 * 366);
constexpr std::string_view repeats_form = "as in R/2026-01-01T02:00:00Z/P1D";
constexpr std::string_view others_word = "after";
constexpr std::size_t others_max = 50;

Error wrong_times(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

// Returns the text after "every " or "@every "; none if it begins with neither.
std::optional<std::string_view> interval_text(std::string_view text) {
  for (const std::string_view word : {"every ", "@every "}) {
    if (text.starts_with(word)) return text.substr(word.size());
  }
  return std::nullopt;
}

std::string_view without_outer_spaces(std::string_view text) {
  constexpr std::string_view spaces = " \t\r\n";
  const std::size_t first = text.find_first_not_of(spaces);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(spaces) - first + 1);
}

std::string date_text(WallTime at, const char* form) {
  const auto day = chrono::floor<chrono::days>(at);
  const chrono::year_month_day date(day);
  const chrono::hh_mm_ss time(chrono::floor<chrono::seconds>(at - day));
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), form, static_cast<int>(date.year()),
                static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                static_cast<int>(time.hours().count()), static_cast<int>(time.minutes().count()),
                static_cast<int>(time.seconds().count()));
  return text.data();
}

}  // namespace

Result<Times> Times::parse(const ScheduleSettings& settings) {
  auto zone = TimeZone::find(settings.time_zone);
  if (!zone) return Error{zone.error().code, "time_zone: " + zone.error().context};
  const std::string_view text = without_outer_spaces(settings.times);
  const auto wrong = [](const std::string& what) { return wrong_times("schedule: " + what); };
  if (text.empty()) return wrong("write a time such as \"0 2 * * *\" or \"every 15m\"");
  if (const auto length = interval_text(text)) {
    const auto parsed = parse_duration(*length);
    if (!parsed) return wrong(parsed.error().context);
    const auto seconds = chrono::floor<chrono::seconds>(*parsed);
    if (seconds != *parsed || seconds < chrono::seconds(1) || *parsed > interval_max) {
      return wrong("an interval has whole seconds, from 1s to 366d");
    }
    if (!settings.time_zone.empty()) {
      return wrong_times(
          "time_zone: \"every\" counts in UTC; remove the time zone, or write a cron "
          "expression such as \"0 2 * * *\"");
    }
    return Times(Interval{.length = seconds}, *std::move(zone));
  }
  if (text == others_word || text.starts_with("after ")) {
    auto others = parse_others(text.substr(others_word.size()));
    if (!others) return wrong(others.error().context);
    return Times(*std::move(others), *std::move(zone));
  }
  if (text.starts_with('R')) {
    auto repeats = parse_repeats(text, settings.time_zone.empty() ? nullptr : &*zone);
    if (!repeats) return wrong(repeats.error().context);
    return Times(*repeats, *std::move(zone));
  }
  auto cron = parse_cron(text);
  if (!cron) return wrong(cron.error().context);
  return Times(*std::move(cron), *std::move(zone));
}

Result<Times::Repeats> Times::parse_repeats(std::string_view text, const TimeZone* zone) {
  const std::size_t first = std::min(text.find('/'), text.size());
  const std::size_t second =
      std::min(text.find('/', std::min(first + 1, text.size())), text.size());
  if (second == text.size()) {
    return wrong_times("a repeated interval has three parts, " + std::string(repeats_form));
  }
  Repeats repeats;
  if (const std::string_view count = text.substr(1, first - 1); !count.empty()) {
    repeats.count = to_number<std::int64_t>(count).value_or(0);
    if (repeats.count < 1 || repeats.count > 1'000'000'000) {
      return wrong_times("write how often it repeats, as in R5/..., or R/... for ever, not R" +
                         std::string(count));
    }
  }
  const std::string_view begin = text.substr(first + 1, second - first - 1);
  const auto time = parse_iso_time(begin);
  if (!time) {
    return wrong_times("\"" + std::string(begin) + "\" is no time to begin at, " +
                       std::string(repeats_form));
  }
  const std::string_view length = text.substr(second + 1);
  const auto period = parse_iso_period(length);
  if (!period || (period->months == 0 && period->days + period->rest == Duration())) {
    return wrong_times("\"" + std::string(length) +
                       "\" is no period; write P1D for a day, P1M for a month, PT2H for two hours");
  }
  repeats.first = chrono::floor<chrono::seconds>(time->local);
  if (time->offset && zone == nullptr) {
    repeats.offset = *time->offset;
  } else if (time->offset) {
    repeats.first = zone->civil(chrono::floor<chrono::seconds>(time->utc()));
  }
  repeats.months = period->months;
  repeats.days = period->days;
  repeats.seconds = chrono::floor<chrono::seconds>(period->rest);
  if (repeats.seconds != period->rest)
    return wrong_times("a period has whole seconds, not " + std::string(length));
  return repeats;
}

Result<Times::Others> Times::parse_others(std::string_view names) {
  Others others;
  for (const std::string_view written : split(names, ",")) {
    const std::string name(without_outer_spaces(written));
    if (!rules::is_scoped_id(name)) {
      return wrong_times("\"" + name.substr(0, 60) +
                         "\" is no name of a schedule; write \"after\" and such names, as in "
                         "\"after extract, load\"");
    }
    if (std::ranges::find(others.names, name) == others.names.end()) others.names.push_back(name);
    if (others.names.size() > others_max) {
      return wrong_times("a schedule follows at most " + std::to_string(others_max) + " others");
    }
  }
  return others;
}

std::vector<std::string> Times::followed() const {
  const auto* others = std::get_if<Others>(&rule_);
  return others == nullptr ? std::vector<std::string>() : others->names;
}

std::optional<WallTime> Times::next(WallTime after) const {
  const auto floor = chrono::floor<chrono::seconds>(after);
  if (floor >= times_end) return std::nullopt;
  const auto found = std::visit([&](const auto& rule) { return next_of(rule, floor); }, rule_);
  if (!found || *found >= times_end) return std::nullopt;
  return WallTime(*found);
}

std::optional<Seconds> Times::next_of(const CronTimes& times, Seconds after) const {
  if (times.hours.all()) return next_shown(times, after);
  const auto fixed = next_fixed(times, after);
  const auto shown = fixed && times.has_minute_interval ? next_shown(times, after) : std::nullopt;
  return shown ? std::min(fixed, shown) : fixed;
}

// A time that exists twice counts once, and one that does not exist counts as the next moment.
std::optional<Seconds> Times::next_fixed(const CronTimes& times, Seconds after) const {
  for (auto next = next_time(times, zone_.civil(after)); next; next = next_time(times, *next)) {
    const Seconds moment = zone_.moment(*next);
    if (moment > after) return moment;
  }
  return std::nullopt;
}

// A time counts whenever the clocks show it.
std::optional<Seconds> Times::next_shown(const CronTimes& times, Seconds after) const {
  CivilTime civil = zone_.civil(after);
  Seconds from = after;
  std::optional<Seconds> change = zone_.next_change(after);
  while (true) {
    const auto next = next_time(times, civil);
    if (!next) return std::nullopt;
    const Seconds moment = from + (*next - civil);
    if (!change || moment < *change) return moment;
    from = *change - chrono::seconds(1);
    civil = zone_.civil(*change) - chrono::seconds(1);
    change = zone_.next_change(*change);
  }
}

std::optional<Seconds> Times::next_of(const Interval& interval, Seconds after) const {
  const auto count = after.time_since_epoch() / interval.length;
  return Seconds(interval.length * (count + 1));
}

Seconds Times::time_of(const Repeats& repeats, std::int64_t index) const {
  const chrono::local_days first_day = chrono::floor<chrono::days>(repeats.first);
  chrono::year_month_day date(first_day);
  date += chrono::months(repeats.months * index);
  // The 31st becomes the last day of shorter months.
  if (!date.ok()) date = date.year() / date.month() / chrono::last;
  const CivilTime civil =
      chrono::local_days(date) + repeats.days * index + (repeats.first - first_day);
  return zone_.moment(civil) - repeats.offset + repeats.seconds * index;
}

std::optional<Seconds> Times::next_of(const Repeats& repeats, Seconds after) const {
  const std::int64_t count = repeats.count == 0 ? std::int64_t{1} << 40 : repeats.count;
  if (time_of(repeats, 0) > after) return time_of(repeats, 0);
  // The time with the index `before` is not after `after`; that with the index `end` is.
  std::int64_t before = 0;
  std::int64_t end = 1;
  while (end < count && time_of(repeats, end) <= after) {
    before = end;
    end = std::min(2 * end, count);
  }
  if (end >= count && (count == 1 || time_of(repeats, count - 1) <= after)) return std::nullopt;
  end = std::min(end, count - 1);
  while (end - before > 1) {
    const std::int64_t middle = before + (end - before) / 2;
    (time_of(repeats, middle) <= after ? before : end) = middle;
  }
  return time_of(repeats, end);
}

// Looks at longer and longer times before `until`, and then halves the rest, so that only a few
// times are ever listed.
std::optional<WallTime> Times::latest_one(WallTime after, WallTime until) const {
  const auto first = next(after);
  if (!first || *first > until) return std::nullopt;
  for (WallTime::duration length = chrono::minutes(1);; length *= 2) {
    const WallTime begin = std::max(after, until - length);
    auto found = next(begin);
    if (!found || *found > until) {
      if (begin == after) return std::nullopt;
      continue;
    }
    WallTime end = until;  // No time is between this one and `until`.
    for (auto later = next(*found); later && *later <= until; later = next(*found)) {
      found = later;
      const WallTime middle = *found + (end - *found) / 2;
      const auto second_half = next(middle);
      if (second_half && *second_half <= until) {
        found = second_half;
      } else {
        end = middle;
      }
    }
    return found;
  }
}

std::vector<WallTime> Times::latest(WallTime after, WallTime until, std::size_t count_max) const {
  std::vector<WallTime> times;
  while (times.size() < count_max) {
    const auto found = latest_one(after, until);
    if (!found) break;
    times.push_back(*found);
    until = *found - WallTime::duration(1);
  }
  std::ranges::reverse(times);
  return times;
}

std::string iso_time(WallTime at) { return date_text(at, "%04d-%02u-%02uT%02d:%02d:%02dZ"); }

std::string run_id(std::string_view schedule, WallTime at) {
  return std::string(schedule) + date_text(at, ".%04d%02u%02uT%02d%02d%02dZ");
}

std::optional<WallTime> time_of_run(std::string_view schedule, std::string_view id) {
  if (!id.starts_with(schedule) || id.size() == schedule.size()) return std::nullopt;
  const auto time = parse_utc_time(id.substr(schedule.size() + 1));
  return time && run_id(schedule, *time) == id ? time : std::nullopt;
}

}  // namespace cluster::schedules
