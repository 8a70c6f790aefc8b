#include "master/state/access_objects.hpp"

#include <algorithm>

#include "api/model/job_task_ids.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/framework_names.hpp"
#include "base/text/base64.hpp"

namespace cluster::registry {

AccessObject object_of(const JobSpec& job) {
  return {.role = role_of(job), .job = job.id.value(), .is_job = true};
}

AccessObject object_of(const FrameworkRecord& framework) {
  const std::string& id = framework.id.value();
  return {.role = framework.role, .job = name_in_framework(id, id)};
}

JobSpec scheduled_job_of(const ScheduleRecord& schedule) {
  const auto encoded = from_base64(schedule.job);
  const auto job = encoded ? wire::decode_job_spec(ByteView(*encoded)) : Result<JobSpec>(JobSpec());
  return job ? *job : JobSpec();
}

AccessObject object_of(const ScheduleRecord& schedule) {
  const JobSpec job = scheduled_job_of(schedule);
  return {.role = job.stages.empty() ? "" : role_of(job), .job = schedule.name, .is_job = true};
}

AccessObject object_of(const std::optional<JobRef>& job, const FrameworkRecord* framework) {
  if (job) return object_of(job->job);
  return framework == nullptr ? AccessObject{} : object_of(*framework);
}

AccessObject object_of(const ClusterState& state, const FrameworkId& id) {
  const FrameworkRecord* framework = state.find(id);
  return framework == nullptr ? AccessObject{} : object_of(*framework);
}

AccessObject object_of(const ClusterState& state, const TaskKey& key) {
  const FrameworkRecord* framework = state.find(key.framework);
  if (const TaskRecord* task = state.find(key)) {
    return object_of(state.tables(), task->job, framework);
  }
  const TaskHistory& history = state.history();
  const auto task = std::find_if(history.rbegin(), history.rend(),
                                 [&](const TaskRecord& one) { return one.key == key; });
  if (task != history.rend()) return object_of(state.tables(), task->job, framework);
  // The outputs of a job outlive the history of its tasks.
  const JobRecord* job =
      key.framework == jobs_framework() ? state.find(job_of_task_id(key.task.value())) : nullptr;
  const auto ref = job == nullptr ? std::nullopt : parse_task_id(job->spec, key.task.value());
  if (!ref) return {};
  const JobTask& instance = job->tasks[ref->stage][ref->index];
  const bool has_outputs = instance.output->agent && instance.attempt == ref->attempt;
  return has_outputs ? object_of(state.tables(), ref, framework) : AccessObject{};
}

namespace {

template <class Tables>
std::optional<AccessObject> find_service(const Tables& tables, const std::string& name) {
  const auto service = documents::services.find(tables, name);
  if (!service.exists()) return std::nullopt;
  return service ? object_of(tables, *service) : object_of(JobId(name));
}

template <class Tables>
AccessObject job_or_service(const Tables& tables, const JobId& id) {
  if (const JobRecord* job = tables.jobs.get(id)) return object_of(job->spec);
  const auto service = find_service(tables, id.value());
  return service ? *service : object_in_project(tables, id.value());
}

}  // namespace

AccessObject object_of(const ClusterState& state, const JobId& id) {
  return job_or_service(state.tables(), id);
}
AccessObject object_of(const ClusterView& view, const JobId& id) {
  return job_or_service(view, id);
}

AccessObject object_of_service(const ClusterState& state, const std::string& name) {
  const auto service = find_service(state.tables(), name);
  return service ? *service : object_of(state, JobId(name));
}

AccessObject object_of_schedule(const ClusterState& state, const std::string& name) {
  const auto schedule = documents::schedules.find(state, name);
  return schedule ? object_of(*schedule) : object_in_project(state.tables(), name);
}

AccessObject with_role(const ClusterState& state, AccessObject object) {
  if (!object.role.empty() || object.job.empty()) return object;
  object.role = object_of_service(state, object.job).role;
  const std::string_view project = project_of_name(object.job);
  if (object.role.empty() && !project.empty())
    object.role = find_project(state.tables(), project).value_or(ProjectRecord()).role;
  object.is_job = true;
  return object;
}

}  // namespace cluster::registry
