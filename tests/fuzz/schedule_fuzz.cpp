// link: cluster::schedules
// runs: 50000
// Reads the times of schedules, as job files and requests of tools contain them. A text is refused
// with a reason, or its times are in order.
//
// The first byte of an input selects a time zone.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/calendar/times.hpp"
#include "base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  constexpr std::array zones{"", "Europe/Berlin", "America/St_Johns", "Pacific/Apia"};
  if (size == 0) return 0;
  const auto times = schedules::Times::parse(
      {.times = std::string(reinterpret_cast<const char*>(data) + 1, size - 1),
       .time_zone = zones[data[0] % zones.size()]});
  if (!times) {
    CLUSTER_CHECK(!times.error().context.empty(), "a refusal says why");
    return 0;
  }
  // Two days before the clocks of Berlin are changed.
  const WallTime begin(std::chrono::sys_days(std::chrono::year(2026) / 10 / 23));
  WallTime now = begin;
  for (int i = 0; i < 10; ++i) {
    const auto next = times->next(now);
    if (!next) break;
    CLUSTER_CHECK(*next > now, "the next time is later");
    CLUSTER_CHECK(schedules::time_of_run("a", schedules::run_id("a", *next)) == next,
                  "the id of a run has its time");
    const auto latest = times->latest(begin, *next, 1);
    CLUSTER_CHECK(latest.size() == 1 && latest.front() == *next, "no time is between the two");
    now = *next;
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {std::string("\1*/15 8-18/2 1,15,L,LW jan-mar mon,fri#2"),
          std::string("\2@daily"),
          std::string("\0R5/2026-01-31T02:00:00+01:00/P1M2DT3H", 38),
          std::string("\3R/2026-01-01/P1D"),
          std::string("\4R/2026W101T080000,5-01/P1.5WT0.5H"),
          std::string("\1R/2026-061 24:00 UTC/PT604800S"),
          std::string("\0every 1h30m", 12),
          std::string("\1after extract, load")};
}
