// Times of a schedule, written as in crontab(5): minute, hour, day of the month, month and weekday.
// "0 8 * * 1-5" is 8:00 from Monday to Friday.
#pragma once

#include <bitset>
#include <chrono>
#include <optional>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The clocks of some place show this.
using CivilTime = std::chrono::local_seconds;

struct CronTimes {
  std::bitset<60> minutes;
  std::bitset<24> hours;
  std::bitset<32> days;       // 1 to 31.
  std::bitset<32> last_days;  // This many days before the last day of the month: "L" sets 0.
  std::bitset<32> workdays;   // The workday nearest to this day: "15W". "LW" sets 0.
  std::bitset<13> months;     // 1 to 12.
  std::bitset<8> weekdays;    // 0 and 7 are Sunday.
  // Some weekdays of a month: "fri#2" sets 5 * 8 + 2, and "friL", the last one, 5 * 8.
  std::bitset<56> nth_weekdays;
  // The day of the month and the weekday are both restricted. Then one of them is enough, as for
  // cron(8).
  bool is_either_day = false;
  bool has_minute_interval = false;  // The minutes are a range or have a step: "*", "*/5", "0-30".

  friend bool operator==(const CronTimes&, const CronTimes&) = default;
};

// Accepts lists, ranges, steps, English names of months and weekdays, L, W, # and words such as
// @daily: "*/15 8-18 * jan,feb mon". The error says which field is wrong and what would be right.
// Times that never come are an error too.
Result<CronTimes> parse_cron(std::string_view text);

// Returns the latest of the times that is not after `at`. The times are in UTC.
std::optional<WallTime> latest_time(const CronTimes&, WallTime at);

// Returns the first of the times that is after `after`.
std::optional<CivilTime> next_time(const CronTimes&, CivilTime after);

}  // namespace cluster
