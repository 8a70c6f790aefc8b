#include "client/jobs/stored_specs.hpp"

#include <utility>

#include "api/calendar/times.hpp"
#include "api/model/project_scope.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/missing_feature.hpp"
#include "client/start.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

// Removes what the schedule has added to one of its runs.
JobSpec spec_of_run(JobSpec run, const JobSpec& scheduled) {
  run.schedule = scheduled.schedule;
  run.settings.deadline = scheduled.settings.deadline;
  for (StageSpec& stage : run.stages) stage.command.environment.erase("CLUSTER_SCHEDULED_AT");
  return run;
}

bool are_settings_gone(const Error& error) {
  return is_lookup_miss(error) && !is_feature_unmanaged(error);
}

Op<JobSpec> get_job_spec(Call call, std::string name) {
  auto job = co_await find_whole_job(call, name);
  if (!job) {
    if (job.error().code != Errc::not_found) co_return job.error();
    const auto without_runs = co_await get_schedule(call, name);
    if (!without_runs && is_feature_unmanaged(without_runs.error())) co_return without_runs.error();
    if (!without_runs || !without_runs->spec) co_return job.error();
    co_return *without_runs->spec;
  }
  JobSpec spec = std::move(job->spec);
  // The settings of a schedule or service that has been removed are lost.
  if (schedules::time_of_run(spec.name, spec.id.value())) {
    const auto schedule = co_await get_schedule(call, spec.name);
    if (!schedule && !are_settings_gone(schedule.error())) co_return schedule.error();
    if (schedule && schedule->spec)
      spec = name == spec.name ? *schedule->spec : spec_of_run(unqualified(spec), *schedule->spec);
  } else if (!spec.service.empty()) {
    const auto row = co_await get_service_row(call, spec.service);
    if (!row && !are_settings_gone(row.error())) co_return row.error();
    const ServiceVersion* version = row ? find_version(row->record, spec.version) : nullptr;
    if (version != nullptr) spec.service_settings = version->settings;
  }
  co_return unqualified(without_identity(std::move(spec)));
}

}  // namespace

JobSpec without_identity(JobSpec spec) {
  spec.id = {};
  spec.service.clear();
  spec.version = 0;
  return spec;
}

}  // namespace cluster::calls

namespace cluster {

Op<JobSpec> Client::JobApi::spec(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::get_job_spec, std::move(name));
}

}  // namespace cluster
