// Tests the parser of times and periods.
#include "base/text/iso_time.hpp"

#include "cluster/text.hpp"
#include "tests/catch.hpp"

namespace cluster {

TEST_CASE("all usual forms of a time mean the same moment", "[base][time]") {
  for (const char* text :
       {"2026-03-02T08:00:00Z", "2026-03-02t08:00:00z", "2026-03-02 08:00", "2026-03-02 8:00",
        "2026-03-02T09:00:00+01:00", "2026-03-02T09:00+0100", "2026-03-02T09+01",
        "2026-03-02 02:30:00 -0530", "2026-03-02T08:00:00-00:00", "2026-03-02 08:00:00 UTC",
        "20260302T080000Z", "20260302T0800", "2026-061T08:00Z", "2026-W10-1T08:00Z", "2026W101T08Z",
        "2026-03-01T24:00-08:00", "2026-03-02T07:59:60Z", "2026-03-02T08:00:00,000000000001Z",
        " 2026-03-02T08:00Z\r\n"}) {
    INFO(text);
    CHECK(utc_text(parse_utc_time(text).value_or(WallTime())) == "2026-03-02T08:00:00.000Z");
  }
  CHECK(utc_text(parse_utc_time("2026-03-02T08:00:01.25Z").value()) == "2026-03-02T08:00:01.250Z");
  CHECK(parse_utc_time("2026-W01-1") == parse_utc_time("2025-12-29"));
}

TEST_CASE("a wrong or ambiguous time is rejected", "[base][time]") {
  for (const char* text :
       {"", "2026", "2026-03", "2026-02-30", "2026-0302", "2026-366", "2025-W53-1", "01/02/2026",
        "2026-03-02T", "2026-03-02T24:01", "2026-03-02T08:60", "2026-03-02T08.30",
        "2026-03-02T08:00+1", "2026-03-02T08:00:00.Z", "2026-03-02T08:00Z+01",
        "2026-03-02 08:00 CET", "2026-03-02 8:00 PM"}) {
    INFO(text);
    CHECK_FALSE(parse_iso_time(text));
  }
}

TEST_CASE("a duration may be a period of ISO 8601", "[base][time]") {
  CHECK(parse_duration("PT0.5H").value() == std::chrono::minutes(30));
  CHECK(parse_duration("PT604800S").value() == std::chrono::weeks(1));
  CHECK(parse_duration("p1dt1m").value() == std::chrono::minutes(1441));
  for (const char* text :
       {"P", "PT", "P1M", "P0.5Y", "PT1S1H", "P1H", "PTS", "PT99999999999999999999S"}) {
    INFO(text);
    CHECK_FALSE(parse_duration(text));
  }
}

}  // namespace cluster
