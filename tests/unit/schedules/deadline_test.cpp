#include "api/calendar/deadline.hpp"

#include <chrono>

#include "api/calendar/times.hpp"
#include "tests/catch.hpp"

namespace cluster::schedules {
namespace {

using Catch::Contains;

const WallTime two_o_clock =
    WallTime(std::chrono::sys_days(std::chrono::year(2026) / 1 / 31)) + std::chrono::hours(2);

std::string deadline_of(const std::string& deadline, const std::string& time_zone = "") {
  const auto found = resolve_deadline(deadline, time_zone, two_o_clock);
  return found ? *found : found.error().context;
}

TEST_CASE("a time of day is the next one in its time zone", "[schedules]") {
  CHECK(deadline_of("06:00") == "2026-01-31T06:00:00Z");
  CHECK(deadline_of("6:00") == "2026-01-31T06:00:00Z");
  CHECK(deadline_of("01:30") == "2026-02-01T01:30:00Z");
  CHECK(deadline_of("02:00") == "2026-02-01T02:00:00Z");
  CHECK(deadline_of("06:00", "Europe/Berlin") == "2026-01-31T05:00:00Z");
  CHECK(deadline_of("02:30", "Europe/Berlin") == "2026-02-01T01:30:00Z");
}

TEST_CASE("a date with a time stays the same moment", "[schedules]") {
  CHECK(deadline_of("2026-03-01T06:00:00Z", "Europe/Berlin") == "2026-03-01T06:00:00Z");
  CHECK(deadline_of("2026-03-01 06:00", "Europe/Berlin") == "2026-03-01T05:00:00Z");
  CHECK(deadline_of("").empty());
}

TEST_CASE("a deadline that is no time is explained", "[schedules]") {
  for (const char* wrong : {"6", "24:00", "06:60", "-1:00", "6:0", ":00", "006:00", "soon"}) {
    INFO(wrong);
    CHECK_FALSE(is_time_of_day(wrong));
    CHECK_THAT(deadline_of(wrong), Contains("deadline: ") && Contains("\"06:00\""));
  }
  CHECK_THAT(deadline_of("06:00", "Berlin"), Contains("time_zone: there is no time zone"));
}

TEST_CASE("a weekday with a time is the next such moment", "[schedules]") {
  const auto time_of = [](const std::string& text, const std::string& zone = "") {
    const auto found = resolve_time(text, zone, two_o_clock);  // A Saturday.
    return found ? iso_time(*found) : found.error().context;
  };
  CHECK(time_of("fri 20:00") == "2026-02-06T20:00:00Z");
  CHECK(time_of("Sunday 24:00") == "2026-02-02T00:00:00Z");
  CHECK(time_of("sat 24:00") == "2026-02-01T00:00:00Z");
  CHECK(time_of("24:00") == "2026-02-01T00:00:00Z");
  CHECK(time_of("sat 03:30", "Europe/Berlin") == "2026-01-31T02:30:00Z");
  CHECK(time_of("2026-03-01 06:00", "Europe/Berlin") == "2026-03-01T05:00:00Z");
  for (const char* wrong : {"", "fri", "fr 20:00", "fri 25:00", "fri 24:01", "someday 20:00"}) {
    INFO(wrong);
    CHECK_THAT(time_of(wrong), Contains("is no time; write one such as"));
  }
}

}  // namespace
}  // namespace cluster::schedules
