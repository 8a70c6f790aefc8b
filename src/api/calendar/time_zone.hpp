// Converts between universal time and what the clocks of a place show. time_zone.cpp is the only
// file that includes the library with the rules of time zones.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "api/model/cron.hpp"
#include "cluster/result.hpp"

namespace cluster::schedules {

using Seconds = std::chrono::sys_seconds;

class TimeZone {
 public:
  TimeZone();  // UTC
  // Finds "Europe/Berlin" among the time zones of this machine. "" is UTC.
  static Result<TimeZone> find(const std::string& name);

  CivilTime civil(Seconds) const;
  // Returns the first moment at which clocks show this time. If they skip it, it is the moment at
  // which they do.
  Seconds moment(CivilTime) const;
  // Returns the first moment after this one at which the clocks are changed.
  std::optional<Seconds> next_change(Seconds after) const;

 private:
  struct Rules;
  explicit TimeZone(std::shared_ptr<const Rules> rules);

  std::shared_ptr<const Rules> rules_;
};

}  // namespace cluster::schedules
