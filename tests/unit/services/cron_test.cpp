#include "api/model/cron.hpp"

#include "tests/catch.hpp"

namespace cluster {
namespace {

namespace chrono = std::chrono;

WallTime at(int year, unsigned month, unsigned day, int hour = 0, int minute = 0) {
  return WallTime(chrono::sys_days(chrono::year(year) / month / day)) + chrono::hours(hour) +
         chrono::minutes(minute);
}

WallTime latest(const char* cron, WallTime now) {
  const auto times = parse_cron(cron);
  INFO(cron);
  REQUIRE(times);
  return latest_time(*times, now).value_or(WallTime());
}

TEST_CASE("the latest time of a schedule is found", "[model][cron]") {
  const WallTime now = at(2026, 12, 20, 16, 40) + chrono::seconds(30);  // A Sunday.

  CHECK(latest("* * * * *", now) == at(2026, 12, 20, 16, 40));
  CHECK(latest("*/15 * * * *", now) == at(2026, 12, 20, 16, 30));
  CHECK(latest("0 8 * * 1-5", now) == at(2026, 12, 18, 8));
  CHECK(latest("0 8 * * MON-fri", now) == at(2026, 12, 18, 8));
  CHECK(latest("0 20 * * 0", now) == at(2026, 12, 13, 20));
  CHECK(latest("0 20 * * 7", now) == at(2026, 12, 13, 20));
  CHECK(latest("30 6,18 1 jan *", now) == at(2026, 1, 1, 18, 30));
  CHECK(latest("0 0 29 2 *", now) == at(2024, 2, 29));
  CHECK(latest("40 16 20 12 *", now) == at(2026, 12, 20, 16, 40));
}

TEST_CASE("a day of the month or a weekday is enough if both are given", "[model][cron]") {
  CHECK(latest("0 0 15 * 5", at(2026, 12, 20)) == at(2026, 12, 18));
  CHECK(latest("0 0 15 * 5", at(2026, 12, 17)) == at(2026, 12, 15));
}

// Returns the next times after the beginning of 2026, as "month-day".
std::string next_days(const char* cron, int count) {
  const auto times = parse_cron(cron);
  INFO(cron);
  REQUIRE(times);
  std::string days;
  CivilTime now{chrono::local_days(chrono::year(2026) / 1 / 1) - chrono::seconds(1)};
  for (int i = 0; i < count; ++i) {
    now = next_time(*times, now).value();
    const chrono::year_month_day date(chrono::floor<chrono::days>(now));
    days += (i == 0 ? "" : " ") + std::to_string(static_cast<unsigned>(date.month())) + "-" +
            std::to_string(static_cast<unsigned>(date.day()));
  }
  return days;
}

TEST_CASE("schedules name days by their place in the month", "[model][cron]") {
  CHECK(next_days("0 0 L * *", 4) == "1-31 2-28 3-31 4-30");
  CHECK(next_days("0 0 L-2 * *", 3) == "1-29 2-26 3-29");
  CHECK(next_days("0 0 LW * *", 5) == "1-30 2-27 3-31 4-30 5-29");
  CHECK(next_days("0 0 15W * *", 3) == "1-15 2-16 3-16");  // February's and March's are Sundays.
  CHECK(next_days("0 0 1W * *", 3) == "1-1 2-2 3-2");
  CHECK(next_days("0 0 1W aug *", 1) == "8-3");  // A Saturday; the Friday is in July.
  CHECK(next_days("0 0 31W * *", 3) == "1-30 3-31 5-29");
  CHECK(next_days("0 0 * * fri#2", 3) == "1-9 2-13 3-13");
  CHECK(next_days("0 0 * * 5#5", 2) == "1-30 5-29");
  CHECK(next_days("0 0 * * friL", 3) == "1-30 2-27 3-27");
  CHECK(next_days("0 0 ? * sun", 2) == "1-4 1-11");
  CHECK(next_days("0 0 * * fri-sun", 4) == "1-2 1-3 1-4 1-9");
  CHECK(next_days("@monthly", 2) == "1-1 2-1");
  CHECK(next_days("@Weekly", 2) == "1-4 1-11");
}

TEST_CASE("the next time is found in leap years and after long pauses", "[model][cron]") {
  const auto next = [](const char* cron, int year) {
    const CivilTime now{chrono::local_days(chrono::year(year) / 3 / 1)};
    return next_time(parse_cron(cron).value(), now).value();
  };

  CHECK(next("30 2 29 2 *", 2024) ==
        chrono::local_days(chrono::year(2028) / 2 / 29) + chrono::minutes(150));
  CHECK(next("0 0 29 2 *", 2096) == CivilTime(chrono::local_days(chrono::year(2104) / 2 / 29)));
  CHECK(next("0 0 * 2 fri#5", 2026) == CivilTime(chrono::local_days(chrono::year(2036) / 2 / 29)));
}

TEST_CASE("a wrong schedule is refused with the field's name", "[model][cron]") {
  const auto refusal = [](const char* text) {
    const auto times = parse_cron(text);
    return times ? "" : times.error().context;
  };

  CHECK(refusal("0 8 * *").starts_with("a cron expression has 5 fields, not 4"));
  CHECK(refusal("0 24 * * *") == "the hour is 0 to 23, not 24");
  CHECK(refusal("0 8 * * someday") == "the weekday is 0 to 7, or sun to sat, not \"someday\"");
  CHECK(refusal("0 8-6 * * *").starts_with("the hour"));
  CHECK(refusal("*/0 8 * * *").starts_with("the minute"));
  CHECK(refusal("0 8 0 * *").starts_with("the day of the month"));
  CHECK(refusal("0 8 * * 1,").starts_with("the weekday"));
  CHECK(refusal("0 8 30 2 *") == "there is no 30 February");
  CHECK(refusal("0 8 31 apr,jun *") == "there is no 31 April");
  CHECK(refusal("0 8 L-31 * *").starts_with("the day of the month is L-1 to L-30"));
  CHECK(refusal("0 8 * * fri#6").starts_with("the weekday has #1 to #5"));
  CHECK(refusal("0 8 * * L").starts_with("the weekday L needs a day"));
  CHECK(refusal("@reboot").starts_with("there is no @reboot; write @hourly"));
}

}  // namespace
}  // namespace cluster
