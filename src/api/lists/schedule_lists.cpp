// Converts schedules to the records of `Client`, and lists them.
#include <algorithm>
#include <utility>

#include "api/lists/job_lists.hpp"
#include "api/lists/json/json_parts.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {

ScheduleInfo info_of(const wire::ScheduleRow& row) {
  const ScheduleRecord& record = row.record;
  ScheduleInfo info{.name = record.name,
                    .revision = row.revision,
                    .settings = record.settings,
                    .is_paused = record.is_paused,
                    .changed_at = record.changed_at,
                    .changed_by = record.changed_by,
                    .runs = record.runs,
                    .next = row.next,
                    .coming = row.coming,
                    .waiting = record.waiting,
                    .message = record.message};
  for (std::size_t i = 0; i < Words<JobState>::all.size(); ++i) {
    const auto state = static_cast<JobState>(i);
    if (to_string(state) == row.last_state) info.last_state = state;
  }
  for (const FollowedSchedule& other : record.followed) {
    if (other.ready == WallTime() && !record.is_paused) info.waits_for.push_back(other.name);
  }
  return info;
}

Listing list_of(const wire::ScheduleRows& schedules, WallTime now) {
  std::vector<ScheduleInfo> rows;
  rows.reserve(schedules.rows.size());
  for (const wire::ScheduleRow& row : schedules.rows) rows.push_back(info_of(row));
  return cluster::list_of(rows, now);
}

}  // namespace cluster::operators

namespace cluster {
namespace {

// "in 2h", "after extract, load", "paused" or "-".
Cell next_run_cell(const ScheduleInfo& schedule, WallTime now) {
  if (schedule.next != WallTime()) {
    const auto until = std::chrono::duration_cast<Duration>(std::max(schedule.next, now) - now);
    return {utc_text(schedule.next), "in " + age_text(until)};
  }
  std::string text;
  for (const std::string& name : schedule.waits_for) {
    text += (text.empty() ? "after " : ", ") + name;
  }
  if (text.empty()) text = schedule.is_paused ? "paused" : "-";
  return Cell::none(std::move(text));
}

}  // namespace

Listing list_of(const std::vector<ScheduleInfo>& schedules, WallTime now) {
  Listing list({{"name", "SCHEDULE"},
                {"schedule", "TIMES"},
                {"time_zone", "TIME ZONE"},
                {"last_run", "LAST RUN"},
                {"last_state", "STATE"},
                {"next", "NEXT"},
                {"message", "MESSAGE"},
                {"missed", ""},
                {"overlap", ""},
                {"paused", ""},
                {"waiting", ""},
                {"waits_for", ""},
                {"coming", ""}});
  for (const ScheduleInfo& schedule : schedules) {
    const ScheduleSettings& settings = schedule.settings;
    list.add(
        {schedule.name, settings.times,
         Cell(settings.time_zone.empty() ? "UTC" : settings.time_zone),
         schedule.runs.empty() ? Cell::none() : Cell(schedule.runs.back()),
         schedule.last_state ? Cell(std::string(to_string(*schedule.last_state))) : Cell::none(),
         next_run_cell(schedule, now), schedule.message, std::string(word_of(settings.missed)),
         std::string(word_of(settings.overlap)), Cell::truth(schedule.is_paused),
         Cell::number(static_cast<std::int64_t>(schedule.waiting.size())),
         Cell::structure(operators::text_of(operators::Json(schedule.waits_for))),
         Cell::structure(operators::text_of(operators::list_json(schedule.coming, utc_text)))});
  }
  return list;
}

}  // namespace cluster
