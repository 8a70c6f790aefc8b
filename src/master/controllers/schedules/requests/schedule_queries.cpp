#include "master/controllers/schedules/requests/schedule_queries.hpp"

#include <algorithm>
#include <utility>

#include "api/calendar/times.hpp"
#include "api/model/hidden_values.hpp"
#include "api/rules/schedule_health.hpp"
#include "api/rules/scheduled_job.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/text/base64.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

void hide_values_of_schedule(ScheduleRecord& record) {
  auto job = schedules::job_of(record);
  record.job.clear();
  if (job) {
    hide_values(*job);
    append_base64(wire::encode(*job).view(), record.job);
  }
  for (auto& [name, note] : record.notes) note = json_without_values(note);
}

}  // namespace

wire::ScheduleRows schedule_rows(const View& view, const wire::GetSchedules& request,
                                 const registry::CallerRights& rights) {
  wire::ScheduleRows response;
  const bool sees_all = rights.allows(Right::view, {});
  for (const auto& document : documents::schedules.all(view.state, request.name)) {
    if (!request.name.empty() && request.name != document.key()) continue;
    auto record = document.copy();
    if (!sees_all && !rights.allows(Right::view, registry::object_of(*record))) continue;
    if (request.name.empty()) {
      record->job.clear();
      record->notes.clear();
    } else if (!rights.allows(Right::exec, registry::object_of(*record))) {
      hide_values_of_schedule(*record);
    }
    schedules::ScheduleHealth health = schedules::health_of(*record, view.state.jobs);
    record->skipped = health.skipped;
    record->succeeded_at = health.succeeded_at;
    const JobRecord* latest =
        record->runs.empty() ? nullptr : view.state.jobs.get(JobId(record->runs.back()));
    response.rows.push_back({.record = *std::move(record),
                             .revision = document.revision(),
                             .active_run = std::move(health.active_run),
                             .problem = std::move(health.problem)});
    if (latest != nullptr) response.rows.back().last_state = state_text(*latest);
  }
  for (wire::ScheduleRow& row : response.rows) add_coming_times(row, response.rows.size());
  return response;
}

}  // namespace cluster::operators
