#include "api/model/cron.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

namespace chrono = std::chrono;

constexpr std::size_t cron_size_max = 200;
// A fifth Friday in February comes once in 28 years, and less often around 2100.
constexpr chrono::days cron_days_max{41 * 366};
constexpr unsigned saturday = 6;

struct CronField {
  std::string_view name;
  unsigned least;
  unsigned most;
  std::span<const std::string_view> words;  // The first one means `least`.
  std::string_view example;
};

constexpr std::array<std::string_view, 12> month_words{"jan", "feb", "mar", "apr", "may", "jun",
                                                       "jul", "aug", "sep", "oct", "nov", "dec"};
constexpr std::array<std::string_view, 7> weekday_words{"sun", "mon", "tue", "wed",
                                                        "thu", "fri", "sat"};
constexpr CronField minute_field{"minute", 0, 59, {}, "*/15"};
constexpr CronField hour_field{"hour", 0, 23, {}, "8-18"};
constexpr CronField day_field{"day of the month", 1, 31, {}, "1,15"};
constexpr CronField month_field{"month", 1, 12, month_words, "jan-mar"};
constexpr CronField weekday_field{"weekday", 0, 7, weekday_words, "mon-fri"};

constexpr std::array<std::pair<std::string_view, std::string_view>, 7> cron_words{
    {{"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"},
     {"@monthly", "0 0 1 * *"},
     {"@weekly", "0 0 * * 0"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@hourly", "0 * * * *"}}};

// True if the texts differ only in upper and lower case. `lower` has no capitals.
bool is_same_word(std::string_view text, std::string_view lower) {
  return std::ranges::equal(
      text, lower, [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a - 'A' + 'a' : a) == b; });
}

// Reads one of the five fields. Each function returns false after it has noted a problem.
class CronFieldReader {
 public:
  explicit CronFieldReader(const CronField& field) : field_(field) {}

  std::string problem;

  // Reads "*", "5", "1-5", "*/15", "8-18/2" or a list of these. `read_special` gets each part
  // first, and returns true if it has understood it.
  template <std::size_t size>
  bool read(std::string_view text, std::bitset<size>& values, auto read_special) {
    for (const std::string_view part : split(text, ",")) {
      if (read_special(*this, part)) continue;
      if (!problem.empty() || !read_part(part, values)) return false;
    }
    return true;
  }
  template <std::size_t size>
  bool read(std::string_view text, std::bitset<size>& values) {
    return read(text, values, [](CronFieldReader&, std::string_view) { return false; });
  }

  bool read_value(std::string_view text, unsigned& value) {
    for (std::size_t i = 0; i < field_.words.size(); ++i) {
      if (is_same_word(text, field_.words[i])) {
        value = field_.least + static_cast<unsigned>(i);
        return true;
      }
    }
    const auto number = to_number<unsigned>(text);
    value = number.value_or(0);
    if (number && value >= field_.least && value <= field_.most) return true;
    std::string range = std::to_string(field_.least) + " to " + std::to_string(field_.most);
    if (!field_.words.empty()) {
      range +=
          ", or " + std::string(field_.words.front()) + " to " + std::string(field_.words.back());
    }
    return fail("is " + range + ", not " + (number ? std::string(text) : quoted(text)));
  }

  bool fail(const std::string& what) {
    problem = "the " + std::string(field_.name) + " " + what;
    return false;
  }
  static std::string quoted(std::string_view text) { return "\"" + std::string(text) + "\""; }

 private:
  template <std::size_t size>
  bool read_part(std::string_view part, std::bitset<size>& values) {
    const std::string whole(part);
    if (part.empty()) {
      return fail("has an empty part; write *, or a value such as " + std::string(field_.example));
    }
    unsigned step = 1;
    const std::size_t slash = part.find('/');
    if (slash != std::string_view::npos) {
      const std::string_view text = part.substr(slash + 1);
      step = to_number<unsigned>(text).value_or(0);
      if (step == 0) {
        return fail("has the step " + quoted(text) + "; write 1 to 59, as in */15");
      }
      // cron(8) takes */90 as */60, which its author hardly means.
      if (step > 60) {
        return fail(
            "has the step " + quoted(text) +
            ", which exceeds its range; write 1 to 60, or a schedule such as \"every 90m\"");
      }
      part = part.substr(0, slash);
    }
    unsigned first = field_.least;
    unsigned last = field_.most;
    if (part != "*" && part != "?") {
      const std::size_t dash = part.find('-');
      if (!read_value(part.substr(0, dash), first)) return false;
      if (dash != std::string_view::npos) {
        if (!read_value(part.substr(dash + 1), last)) return false;
        // "fri-sun" ends with the Sunday after Friday.
        if (last == 0 && first > 0 && field_.most == 7) last = 7;
        if (last < first) {
          return fail("range " + whole + " ends before it begins; write two ranges, as in " +
                      std::to_string(first) + "-" + std::to_string(field_.most) + "," +
                      std::to_string(field_.least) + "-" + std::to_string(last));
        }
      } else if (slash == std::string_view::npos) {
        last = first;
      }
    }
    for (unsigned value = first; value <= last; value += step) values.set(value);
    return true;
  }

  const CronField& field_;
};

// Reads "L", "L-3", "LW" and "15W".
bool read_special_day(CronFieldReader& reader, std::string_view part, CronTimes& times) {
  if (is_same_word(part, "l")) {
    times.last_days.set(0);
    return true;
  }
  if (is_same_word(part, "lw")) {
    times.workdays.set(0);
    return true;
  }
  if (part.size() > 2 && is_same_word(part.substr(0, 2), "l-")) {
    if (const auto days = to_number<unsigned>(part.substr(2)); days && *days <= 30) {
      times.last_days.set(*days);
      return true;
    }
    return reader.fail("is L-1 to L-30, not " + std::string(part));
  }
  if (part.size() > 1 && is_same_word(part.substr(part.size() - 1), "w")) {
    unsigned number = 0;
    if (!reader.read_value(part.substr(0, part.size() - 1), number)) return false;
    times.workdays.set(number);
    return true;
  }
  return false;
}

// Reads "fri#2" and "friL".
bool read_special_weekday(CronFieldReader& reader, std::string_view part, CronTimes& times) {
  unsigned weekday = 0;
  unsigned number = 0;  // 0: the last one.
  const std::size_t mark = part.find('#');
  if (mark != std::string_view::npos) {
    const std::string_view text = part.substr(mark + 1);
    number = to_number<unsigned>(text).value_or(0);
    if (number < 1 || number > 5) {
      return reader.fail("has #1 to #5, as in fri#2, not #" + std::string(text));
    }
    part = part.substr(0, mark);
  } else if (is_same_word(part, "l")) {
    return reader.fail("L needs a day, as in friL for the last Friday of the month");
  } else if (part.size() > 1 && is_same_word(part.substr(part.size() - 1), "l")) {
    part.remove_suffix(1);
  } else {
    return false;
  }
  if (!reader.read_value(part, weekday)) return false;
  times.nth_weekdays.set(weekday % 7 * 8 + number);
  return true;
}

// Returns the workday that is nearest to a day of the same month.
unsigned nearest_workday(const chrono::year_month_day& date, unsigned day, unsigned last) {
  const auto of_month = date.year() / date.month() / chrono::day(day);
  const unsigned weekday = chrono::weekday(chrono::sys_days(of_month)).c_encoding();
  if (weekday == saturday) return day == 1 ? 3 : day - 1;
  if (weekday == 0) return day == last ? day - 2 : day + 1;
  return day;
}

bool is_cron_day(const CronTimes& times, chrono::sys_days at) {
  const chrono::year_month_day date(at);
  if (!times.months[static_cast<unsigned>(date.month())]) return false;
  const auto day = static_cast<unsigned>(date.day());
  const unsigned weekday = chrono::weekday(at).c_encoding();
  const auto last = static_cast<unsigned>(
      chrono::year_month_day_last(date.year() / date.month() / chrono::last).day());
  bool has_day = times.days[day] || times.last_days[last - day];
  if (!has_day && times.workdays.any() && weekday != 0 && weekday != saturday) {
    has_day = times.workdays[0] && nearest_workday(date, last, last) == day;
    // The nearest workday is at most two days away.
    for (unsigned near = day > 2 ? day - 2 : 1; near <= std::min(day + 2, last); ++near) {
      has_day = has_day || (times.workdays[near] && nearest_workday(date, near, last) == day);
    }
  }
  const bool has_weekday = times.weekdays[weekday] ||
                           times.nth_weekdays[weekday * 8 + (day - 1) / 7 + 1] ||
                           (day + 7 > last && times.nth_weekdays[weekday * 8]);
  return times.is_either_day ? has_day || has_weekday : has_day && has_weekday;
}

std::string why_never(const CronTimes& times) {
  for (unsigned month = 1; month <= 12; ++month) {
    for (unsigned day = 1; day <= 31; ++day) {
      if (!times.months[month] || !times.days[day]) continue;
      constexpr std::array<std::string_view, 12> names{
          "January", "February", "March",     "April",   "May",      "June",
          "July",    "August",   "September", "October", "November", "December"};
      return "there is no " + std::to_string(day) + " " + std::string(names[month - 1]);
    }
  }
  return "there is no such day in any year";
}

}  // namespace

Result<CronTimes> parse_cron(std::string_view text) {
  const auto wrong = [](const std::string& what) { return Error{Errc::invalid_argument, what}; };
  if (text.size() > cron_size_max) return wrong("a cron expression has at most 200 characters");
  std::vector<std::string_view> parts = split(text, " \t", EmptyFields::drop);
  if (parts.size() == 1 && parts.front().starts_with('@')) {
    const auto word = std::ranges::find_if(
        cron_words, [&](const auto& known) { return is_same_word(parts.front(), known.first); });
    if (word == cron_words.end()) {
      return wrong("there is no " + std::string(parts.front()) +
                   "; write @hourly, @daily, @weekly, @monthly or @yearly");
    }
    parts = split(word->second, " ");
  }
  if (parts.size() != 5) {
    return wrong("a cron expression has 5 fields, not " + std::to_string(parts.size()) +
                 "; write minute, hour, day, month and weekday: \"0 8 * * 1-5\"");
  }
  CronTimes times;
  CronFieldReader minute(minute_field), hour(hour_field), day(day_field), month(month_field),
      weekday(weekday_field);
  if (!minute.read(parts[0], times.minutes)) return wrong(minute.problem);
  if (!hour.read(parts[1], times.hours)) return wrong(hour.problem);
  if (!day.read(parts[2], times.days, [&](CronFieldReader& reader, std::string_view part) {
        return read_special_day(reader, part, times);
      })) {
    return wrong(day.problem);
  }
  if (!month.read(parts[3], times.months)) return wrong(month.problem);
  if (!weekday.read(parts[4], times.weekdays, [&](CronFieldReader& reader, std::string_view part) {
        return read_special_weekday(reader, part, times);
      })) {
    return wrong(weekday.problem);
  }
  times.has_minute_interval =
      times.minutes.count() > 1 && parts[0].find_first_of("*/-") != text.npos;
  if (times.weekdays[7]) times.weekdays.set(0);
  const auto is_restricted = [](std::string_view field) {
    return !field.starts_with('*') && !field.starts_with('?');
  };
  times.is_either_day = is_restricted(parts[2]) && is_restricted(parts[4]);
  if (!next_time(times, CivilTime(chrono::local_days(chrono::year(2000) / 1 / 1)))) {
    return wrong(why_never(times));
  }
  return times;
}

std::optional<WallTime> latest_time(const CronTimes& times, WallTime at) {
  const chrono::sys_days today = chrono::floor<chrono::days>(at);
  int minute = static_cast<int>(chrono::floor<chrono::minutes>(at - today).count());
  for (chrono::sys_days day = today; day > today - cron_days_max; day -= chrono::days(1)) {
    for (; minute >= 0 && is_cron_day(times, day); --minute) {
      const bool is_time = times.hours[static_cast<std::size_t>(minute / 60)] &&
                           times.minutes[static_cast<std::size_t>(minute % 60)];
      if (is_time) return day + chrono::minutes(minute);
    }
    minute = 24 * 60 - 1;
  }
  return std::nullopt;
}

std::optional<CivilTime> next_time(const CronTimes& times, CivilTime after) {
  const chrono::local_days today = chrono::floor<chrono::days>(after);
  std::size_t minute =
      static_cast<std::size_t>(chrono::floor<chrono::minutes>(after - today).count()) + 1;
  for (chrono::local_days day = today; day < today + cron_days_max; day += chrono::days(1)) {
    if (is_cron_day(times, chrono::sys_days(day.time_since_epoch()))) {
      for (; minute < 24 * 60; ++minute) {
        if (!times.hours[minute / 60]) {
          minute += 59 - minute % 60;  // The rest of this hour.
        } else if (times.minutes[minute % 60]) {
          return day + chrono::minutes(minute);
        }
      }
    }
    minute = 0;
  }
  return std::nullopt;
}

}  // namespace cluster
