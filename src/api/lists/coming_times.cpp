#include "api/lists/coming_times.hpp"

#include <algorithm>
#include <vector>

#include "api/calendar/times.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t coming_max = 50;             // Times of one schedule.
constexpr std::size_t coming_of_all_max = 10'000;  // Every schedule has one, though.

// A schedule without further times has ended, is paused, or is one that only newer versions know.
std::vector<WallTime> coming_times(const ScheduleRecord& record, std::size_t count_max) {
  std::vector<WallTime> coming;
  if (record.is_paused || !record.newer.empty()) return coming;
  const auto times = schedules::Times::parse(record.settings);
  if (!times) return coming;
  while (coming.size() < count_max) {
    const auto next = times->next(coming.empty() ? record.last : coming.back());
    if (!next) break;
    coming.push_back(*next);
  }
  return coming;
}

}  // namespace

void add_coming_times(wire::ScheduleRow& row, std::size_t rows) {
  row.coming =
      coming_times(row.record, std::clamp<std::size_t>(coming_of_all_max / rows, 1, coming_max));
  if (!row.coming.empty()) row.next = row.coming.front();
}

}  // namespace cluster::operators
