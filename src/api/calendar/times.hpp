// When a schedule is due. Pure, except that time zones come from files of this machine.
//
//   0 2 * * *                       a cron expression (api/model/cron.hpp), in the schedule's time
//   zone R/2026-01-01T02:00:00Z/P1D      a repeated interval of ISO 8601; R5/... ends after five
//   times every 15m                       at :00, :15, :30 and :45 after extract, load when these
//   schedules have had successful runs (followers.hpp)
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "api/calendar/time_zone.hpp"
#include "api/model/cron.hpp"
#include "api/model/schedule.hpp"
#include "cluster/result.hpp"

namespace cluster::schedules {

class Times {
 public:
  // The error says which part is wrong, and what would be right.
  static Result<Times> parse(const ScheduleSettings&);

  // Returns the first time after this one; none if the schedule has ended.
  std::optional<WallTime> next(WallTime after) const;
  // Returns the latest times that are after `after` and not after `until`, the earliest first.
  std::vector<WallTime> latest(WallTime after, WallTime until, std::size_t count_max) const;

  // Returns the schedules that this one follows. Such a schedule has no times of its own; all
  // others follow none.
  std::vector<std::string> followed() const;

 private:
  struct Interval {
    std::chrono::seconds length;
  };
  struct Repeats {
    CivilTime first;
    std::int64_t months = 0;  // Between two times; the following two are added to them.
    std::chrono::days days{};
    std::chrono::seconds seconds{};
    std::int64_t count = 0;         // 0: without end.
    std::chrono::minutes offset{};  // That of `first` if the schedule has no time zone.
  };
  struct Others {
    std::vector<std::string> names;
  };
  using Rule = std::variant<CronTimes, Interval, Repeats, Others>;

  Times(Rule rule, TimeZone zone) : rule_(std::move(rule)), zone_(std::move(zone)) {}
  static Result<Repeats> parse_repeats(std::string_view text, const TimeZone*);
  static Result<Others> parse_others(std::string_view names);

  std::optional<Seconds> next_of(const CronTimes&, Seconds after) const;
  std::optional<Seconds> next_of(const Interval&, Seconds after) const;
  std::optional<Seconds> next_of(const Repeats&, Seconds after) const;
  std::optional<Seconds> next_of(const Others&, Seconds) const { return std::nullopt; }
  std::optional<Seconds> next_fixed(const CronTimes&, Seconds after) const;
  std::optional<Seconds> next_shown(const CronTimes&, Seconds after) const;
  Seconds time_of(const Repeats&, std::int64_t index) const;
  std::optional<WallTime> latest_one(WallTime after, WallTime until) const;

  Rule rule_;
  TimeZone zone_;
};

// "2026-01-31T02:00:00Z"
std::string iso_time(WallTime);

// The id of the run at this time: "report.20260131T020000Z".
std::string run_id(std::string_view schedule, WallTime at);
// Returns the nominal time of a run; none if the id is not that of a run of this schedule.
std::optional<WallTime> time_of_run(std::string_view schedule, std::string_view id);

}  // namespace cluster::schedules
