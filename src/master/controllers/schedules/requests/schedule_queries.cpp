#include "master/controllers/schedules/requests/schedule_queries.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "api/calendar/times.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {

wire::ScheduleRows schedule_rows(const View& view, const wire::GetSchedules& request,
                                 const registry::CallerRights& rights) {
  wire::ScheduleRows response;
  std::map<JobId, std::size_t> latest;  // The rows by their latest runs.
  const bool sees_all = rights.allows(Right::view, {});
  for (const auto& document : documents::schedules.all(view.state, request.name)) {
    if (!request.name.empty() && request.name != document.key()) continue;
    auto record = document.copy();
    if (!sees_all && !rights.allows(Right::view, registry::object_of(*record))) continue;
    if (request.name.empty()) {
      record->job.clear();
      record->notes.clear();
    }
    if (!record->runs.empty()) latest.emplace(record->runs.back(), response.rows.size());
    response.rows.push_back({.record = *std::move(record), .revision = document.revision()});
  }
  for (wire::ScheduleRow& row : response.rows) add_coming_times(row, response.rows.size());
  if (latest.empty()) return response;
  for (const auto& [id, job] : view.state.jobs) {
    const auto row = latest.find(id);
    if (row != latest.end()) response.rows[row->second].last_state = to_string(job.state);
  }
  return response;
}

}  // namespace cluster::operators
