#include "api/calendar/time_zone.hpp"

#include <cctz/civil_time.h>
#include <cctz/time_zone.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace cluster::schedules {
namespace {

constexpr cctz::civil_second civil_epoch(1970, 1, 1);

// The library would read other names as paths of files.
bool is_zone_name(std::string_view name) {
  constexpr std::string_view others = "_+-/";
  const auto is_allowed = [&](char c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
           others.find(c) != std::string_view::npos;
  };
  return name.size() <= 100 && !name.starts_with('/') && std::ranges::all_of(name, is_allowed);
}

Error no_zone(const std::string& name) {
  cctz::time_zone known;  // The library remembers also what it has not found.
  if (!cctz::load_time_zone("Europe/London", &known)) {
    return {Errc::failed,
            "this machine knows no time zones; install the package tzdata, and start this program "
            "again"};
  }
  return {Errc::invalid_argument,
          "there is no time zone \"" + name + "\"; write a name such as \"Europe/Berlin\""};
}

}  // namespace

struct TimeZone::Rules {
  cctz::time_zone zone;
};

TimeZone::TimeZone() : TimeZone(std::make_shared<Rules>(Rules{cctz::utc_time_zone()})) {}

TimeZone::TimeZone(std::shared_ptr<const Rules> rules) : rules_(std::move(rules)) {}

Result<TimeZone> TimeZone::find(const std::string& name) {
  if (name.empty() || name == "UTC") return TimeZone();
  if (name == "localtime") {
    return Error{Errc::invalid_argument,
                 "machines may have different local times; write a name such as \"Europe/Berlin\""};
  }
  cctz::time_zone zone;
  if (!is_zone_name(name) || !cctz::load_time_zone(name, &zone)) return no_zone(name);
  return TimeZone(std::make_shared<Rules>(Rules{zone}));
}

CivilTime TimeZone::civil(Seconds at) const {
  return CivilTime(std::chrono::seconds(rules_->zone.lookup(at).cs - civil_epoch));
}

Seconds TimeZone::moment(CivilTime at) const {
  return cctz::convert(civil_epoch + at.time_since_epoch().count(), rules_->zone);
}

std::optional<Seconds> TimeZone::next_change(Seconds after) const {
  cctz::time_zone::civil_transition change;
  if (!rules_->zone.next_transition(after, &change)) return std::nullopt;
  return rules_->zone.lookup(change.to).trans;
}

}  // namespace cluster::schedules
