// When schedules are due: in time zones, around changes of clocks, and in all forms of a schedule.
#include "api/calendar/times.hpp"

#include "tests/catch.hpp"

namespace cluster::schedules {
namespace {

namespace chrono = std::chrono;
using Catch::Contains;

WallTime utc(int year, unsigned month, unsigned day, int hour = 0, int minute = 0) {
  return WallTime(chrono::sys_days(chrono::year(year) / month / day)) + chrono::hours(hour) +
         chrono::minutes(minute);
}

Times times_of(const std::string& text, const std::string& zone = {}) {
  auto times = Times::parse({.times = text, .time_zone = zone});
  INFO(text << ": " << (times ? "" : times.error().context));
  REQUIRE(times);
  return *std::move(times);
}

// Returns the next times, without the year: "03-29T01:00:00Z".
std::vector<std::string> next(const Times& times, WallTime after, std::size_t count) {
  std::vector<std::string> found;
  for (auto time = times.next(after); time && found.size() < count; time = times.next(*time)) {
    found.push_back(iso_time(*time).substr(5));
  }
  return found;
}

using Texts = std::vector<std::string>;

TEST_CASE("a time that does not exist is due right after the gap", "[schedules]") {
  // On 29 March 2026, Berlin's clocks went from 2:00 to 3:00, which was 1:00 UTC.
  const WallTime before = utc(2026, 3, 27, 12);
  CHECK(next(times_of("30 2 * * *", "Europe/Berlin"), before, 3) ==
        Texts{"03-28T01:30:00Z", "03-29T01:00:00Z", "03-30T00:30:00Z"});
  // Both times are in the gap, so there is only one run.
  CHECK(next(times_of("0,30 2 29 3 *", "Europe/Berlin"), before, 1) == Texts{"03-29T01:00:00Z"});
  CHECK(times_of("0,30 2 29 3 *", "Europe/Berlin").next(utc(2026, 3, 29, 1)) ==
        utc(2027, 3, 29, 0));
  CHECK(next(times_of("0 */2 29 3 *", "Europe/Berlin"), utc(2026, 3, 28, 23), 2) ==
        Texts{"03-29T01:00:00Z", "03-29T02:00:00Z"});
}

TEST_CASE("a time that exists twice is due once", "[schedules]") {
  // On 25 October 2026, Berlin's clocks went from 3:00 back to 2:00, which was 1:00 UTC.
  const Times times = times_of("30 2 * * *", "Europe/Berlin");
  CHECK(next(times, utc(2026, 10, 24, 12), 2) == Texts{"10-25T00:30:00Z", "10-26T01:30:00Z"});
  CHECK(times.next(utc(2026, 10, 25, 1, 10)) == utc(2026, 10, 26, 1, 30));
}

TEST_CASE("what is due in every hour does not pause when clocks are changed", "[schedules]") {
  CHECK(next(times_of("30 * * * *", "Europe/Berlin"), utc(2026, 10, 24, 23), 4) ==
        Texts{"10-24T23:30:00Z", "10-25T00:30:00Z", "10-25T01:30:00Z", "10-25T02:30:00Z"});
  CHECK(next(times_of("0 * * * *", "Europe/Berlin"), utc(2026, 3, 28, 23), 3) ==
        Texts{"03-29T00:00:00Z", "03-29T01:00:00Z", "03-29T02:00:00Z"});
  CHECK(next(times_of("0 * * * *", "Europe/Berlin"), utc(2026, 10, 24, 23, 30), 3) ==
        Texts{"10-25T00:00:00Z", "10-25T01:00:00Z", "10-25T02:00:00Z"});
}

TEST_CASE("repeated intervals count from their beginning", "[schedules]") {
  const WallTime now = utc(2026, 1, 30, 12);
  CHECK(next(times_of("R/2026-01-01T02:00:00Z/P1D"), now, 2) ==
        Texts{"01-31T02:00:00Z", "02-01T02:00:00Z"});
  CHECK(next(times_of("R/2026-01-31T02:00:00.000Z/P1M"), now, 4) ==
        Texts{"01-31T02:00:00Z", "02-28T02:00:00Z", "03-31T02:00:00Z", "04-30T02:00:00Z"});
  CHECK(next(times_of("R/2024-02-29T00:00Z/P1Y"), now, 3) ==
        Texts{"02-28T00:00:00Z", "02-28T00:00:00Z", "02-29T00:00:00Z"});
  CHECK(next(times_of("R/2026-01-30T13:00:00+01:00/PT1H30M"), now, 2) ==
        Texts{"01-30T13:30:00Z", "01-30T15:00:00Z"});
  CHECK(next(times_of("R3/2026-01-29T00:00:00Z/P1D"), now, 9) == Texts{"01-31T00:00:00Z"});
  CHECK(next(times_of("R1/2026-01-29T00:00:00Z/P1D"), now, 9).empty());
  CHECK(next(times_of("R1/2026-02-01/P1D"), now, 9) == Texts{"02-01T00:00:00Z"});
  CHECK(next(times_of("R2/2026-01-01T00:00:00Z/P1W"), now, 9).empty());
}

TEST_CASE("repeated days keep their time of day in a time zone", "[schedules]") {
  CHECK(next(times_of("R/2026-03-27T02:30:00/P1D", "Europe/Berlin"), utc(2026, 3, 27, 12), 3) ==
        Texts{"03-28T01:30:00Z", "03-29T01:00:00Z", "03-30T00:30:00Z"});
  CHECK(next(times_of("R/2026-03-28T08:00:00Z/P1D", "Europe/Berlin"), utc(2026, 3, 28), 2) ==
        Texts{"03-28T08:00:00Z", "03-29T07:00:00Z"});
}

TEST_CASE("intervals begin at full hours", "[schedules]") {
  CHECK(next(times_of("every 15m"), utc(2026, 1, 1, 5, 1), 3) ==
        Texts{"01-01T05:15:00Z", "01-01T05:30:00Z", "01-01T05:45:00Z"});
  CHECK(times_of("@every 1s").next(utc(2026, 1, 1) + chrono::milliseconds(1500)) ==
        utc(2026, 1, 1) + chrono::seconds(2));
}

TEST_CASE("the latest times are found after any pause", "[schedules]") {
  const WallTime now = utc(2026, 6, 1, 12);
  const auto latest = [&](const char* text, std::size_t count) {
    Texts found;
    for (const WallTime time : times_of(text).latest(utc(2020, 1, 1), now, count)) {
      found.push_back(iso_time(time).substr(0, 16));
    }
    return found;
  };
  CHECK(latest("* * * * *", 2) == Texts{"2026-06-01T11:59", "2026-06-01T12:00"});
  CHECK(latest("every 1s", 1) == Texts{"2026-06-01T12:00"});
  CHECK(latest("R100000/2020-01-01T00:00:00Z/PT1S", 1) == Texts{"2020-01-02T03:46"});
  CHECK(latest("0 2 1 1 *", 2) == Texts{"2025-01-01T02:00", "2026-01-01T02:00"});
  CHECK(latest("0 0 29 2 *", 5) == Texts{"2020-02-29T00:00", "2024-02-29T00:00"});
  CHECK(times_of("0 0 * * *").latest(now, now, 5).empty());
  CHECK(times_of("0 12 * * *").latest(now - chrono::hours(1), now, 5) == std::vector{now});
}

TEST_CASE("a wrong schedule is refused with its field and a right form", "[schedules]") {
  const auto refusal = [](const std::string& text, const std::string& zone = {}) {
    const auto times = Times::parse({.times = text, .time_zone = zone});
    return times ? std::string() : times.error().context;
  };
  CHECK(refusal("0 24 * * *") == "schedule: the hour is 0 to 23, not 24");
  CHECK(refusal("0 2 30 2 *") == "schedule: there is no 30 February");
  CHECK_THAT(refusal(""), Contains("write a time such as"));
  CHECK_THAT(refusal("every day"), Contains("as in 90s"));
  CHECK_THAT(refusal("every 10ms"), Contains("from 1s"));
  CHECK_THAT(refusal("every 0"), Contains("from 1s"));
  CHECK_THAT(refusal("every 1h", "Europe/Berlin"), Contains("time_zone: "));
  CHECK_THAT(refusal("R/2026-01-01T02:00:00Z"), Contains("three parts"));
  CHECK_THAT(refusal("R"), Contains("three parts"));
  CHECK_THAT(refusal("R0/2026-01-01/P1D"), Contains("not R0"));
  CHECK_THAT(refusal("R/2026-02-30/P1D"), Contains("\"2026-02-30\" is no time"));
  CHECK_THAT(refusal("R/2026-01-01/1D"), Contains("\"1D\" is no period"));
  CHECK_THAT(refusal("R/2026-01-01/P0D"), Contains("is no period"));
  CHECK_THAT(refusal("R/2026-01-01/PT"), Contains("is no period"));
  for (const char* zone : {"Berlin", "europe", "../../etc/passwd", "/etc/localtime", "CEST+1 "}) {
    CHECK_THAT(refusal("0 2 * * *", zone), Contains("there is no time zone"));
  }
  CHECK_THAT(refusal("0 2 * * *", "localtime"), Contains("different local times"));
}

TEST_CASE("the id of a run says its schedule and time", "[schedules]") {
  const WallTime time = utc(2026, 1, 31, 2);
  CHECK(run_id("report", time) == "report.20260131T020000Z");
  CHECK(time_of_run("report", "report.20260131T020000Z") == time);
  CHECK_FALSE(time_of_run("report", "report-1f0c9a3b"));
  CHECK_FALSE(time_of_run("report", "report.20260231T020000Z"));
  CHECK_FALSE(time_of_run("rep", "report.20260131T020000Z"));
  CHECK_FALSE(time_of_run("report", "report.20260131T020000Z.1"));
}

TEST_CASE("months are added in the offset that was written", "[schedules]") {
  CHECK(next(times_of("R/2027-03-01T00:00:00+01:00/P1M"), utc(2027, 1, 1), 3) ==
        Texts{"02-28T23:00:00Z", "03-31T23:00:00Z", "04-30T23:00:00Z"});
  CHECK(next(times_of("R/2027-01-30T22:00-05/P1M"), utc(2027, 1, 1), 2) ==
        Texts{"01-31T03:00:00Z", "03-01T03:00:00Z"});
}

TEST_CASE("an interval of minutes goes on during the repeated hour", "[schedules]") {
  const Times times = times_of("* 1-6 * * *", "Europe/Berlin");
  CHECK(times.latest(utc(2026, 10, 24, 12), utc(2026, 10, 25, 12), 1000).size() == 7 * 60);
  CHECK(times.latest(utc(2026, 3, 28, 12), utc(2026, 3, 29, 12), 1000).size() == 5 * 60);
}

}  // namespace
}  // namespace cluster::schedules
