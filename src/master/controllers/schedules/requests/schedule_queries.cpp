#include "master/controllers/schedules/requests/schedule_queries.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "api/calendar/times.hpp"
#include "master/state/access_objects.hpp"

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

wire::ScheduleRows schedule_rows(const View& view, const wire::GetSchedules& request,
                                 const registry::CallerRights& rights) {
  wire::ScheduleRows response;
  std::map<JobId, std::size_t> latest;  // The rows by their latest runs.
  const bool sees_all = rights.allows(Right::view, {});
  for (const auto& [name, document] : view.state.documents) {
    const auto schedule = schedule_of_document(name);
    if (!schedule || (!request.name.empty() && request.name != *schedule)) continue;
    auto record = parse_schedule_record(document.value.view());
    if (!record) continue;
    if (!sees_all && !rights.allows(Right::view, registry::object_of(*record))) continue;
    if (request.name.empty()) {
      record->job.clear();
      record->notes.clear();
    }
    if (!record->runs.empty()) latest.emplace(record->runs.back(), response.rows.size());
    response.rows.push_back({.record = *std::move(record), .revision = document.revision});
  }
  for (wire::ScheduleRow& row : response.rows) add_coming_times(row, response.rows.size());
  if (latest.empty()) return response;
  for (const auto& [id, job] : view.state.jobs) {
    const auto row = latest.find(id);
    if (row != latest.end()) response.rows[row->second].last_state = to_string(job.state);
  }
  return response;
}

void add_coming_times(wire::ScheduleRow& row, std::size_t rows) {
  row.coming =
      coming_times(row.record, std::clamp<std::size_t>(coming_of_all_max / rows, 1, coming_max));
  if (!row.coming.empty()) row.next = row.coming.front();
}

}  // namespace cluster::operators
