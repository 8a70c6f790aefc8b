// The table of schedules.
#include <algorithm>
#include <utility>

#include "api/lists/job_lists.hpp"
#include "api/lists/tables.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {
namespace {

// "in 2h", "after extract, load", "paused" or "-".
WithText<std::optional<WallTime>> shown_next_run(const ScheduleInfo& schedule, WallTime now) {
  if (schedule.next != WallTime()) {
    const auto until = std::chrono::duration_cast<Duration>(std::max(schedule.next, now) - now);
    return {schedule.next, "in " + age_text(until)};
  }
  std::string text;
  for (const std::string& name : schedule.waits_for) {
    text += (text.empty() ? "after " : ", ") + name;
  }
  if (text.empty()) text = schedule.is_paused ? "paused" : "-";
  return {std::nullopt, std::move(text)};
}

}  // namespace

const FieldTable<ScheduleInfo>& schedule_row_table() {
  using Row = ScheduleInfo;
  static const auto& table = *new FieldTable<Row>(
      "ScheduleRow",
      "A schedule. `coming` has its next 50 times, or fewer if there are over 200 schedules.",
      {{"name", &Row::name, "SCHEDULE"},
       {"schedule", [](const Row& row) { return row.settings.times; }, "TIMES"},
       {"time_zone",
        [](const Row& row) {
          return row.settings.time_zone.empty() ? "UTC" : row.settings.time_zone;
        },
        "TIME ZONE"},
       {"last_run",
        [](const Row& row) {
          return row.runs.empty() ? std::nullopt : std::optional(row.runs.back());
        },
        "LAST RUN"},
       {"last_state",
        [](const Row& row) {
          return row.last_state ? std::optional(to_string(*row.last_state)) : std::nullopt;
        },
        "STATE"},
       {"next", shown_next_run, "NEXT"},
       {"message", &Row::message, "MESSAGE"},
       {"missed", [](const Row& row) { return row.settings.missed; }},
       {"overlap", [](const Row& row) { return row.settings.overlap; }},
       {"paused", &Row::is_paused},
       {"waiting", [](const Row& row) { return row.waiting.size(); }},
       {"waits_for", &Row::waits_for},
       {"coming", &Row::coming},
       {"skipped", &Row::skipped},
       {"succeeded_at",
        [](const Row& row) {
          return row.succeeded_at == WallTime() ? std::nullopt : std::optional(row.succeeded_at);
        }},
       {"active_run", &Row::active_run},
       {"problem", &Row::problem}});
  return table;
}

Listing list_of(const wire::ScheduleRows& schedules, WallTime now) {
  std::vector<ScheduleInfo> rows;
  rows.reserve(schedules.rows.size());
  for (const wire::ScheduleRow& row : schedules.rows) rows.push_back(info_of(row));
  return cluster::list_of(rows, now);
}

}  // namespace cluster::operators

namespace cluster {

Listing list_of(const std::vector<ScheduleInfo>& schedules, WallTime now) {
  return operators::schedule_row_table().list(schedules, now);
}

}  // namespace cluster
