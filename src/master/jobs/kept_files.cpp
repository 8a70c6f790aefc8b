#include "master/jobs/kept_files.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "api/model/image_volumes.hpp"
#include "api/model/job_network.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/restart_policy.hpp"
#include "base/task/task_memory.hpp"
#include "formats/service_specs/service_specs.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::jobs {
namespace {

struct LayerOwner {
  const JobRecord* job = nullptr;
  const JobTask* task = nullptr;
};

// A new version has the lowest numbers. Its gaps get the old version's higher ones, in order.
const JobTask* replaced_instance(const JobTasks& old, const ServiceRecord& service,
                                 std::uint32_t index) {
  const bool was_stopped = service.deployment->instances_before == 0;
  const auto was_used = [&](std::size_t i) {
    return i < old.size() && old[i].attempt > 0 &&
           (was_stopped || is_wanted(old[i]) ||
            old[i].retired_at >= service.deployment->started_at);
  };
  if (was_used(index)) return &old[index];
  std::size_t gaps = 0;
  for (std::size_t i = 0; i < index; ++i) gaps += was_used(i) ? 0 : 1;
  for (std::size_t i = service.instances; i < old.size(); ++i) {
    if (was_used(i) && gaps-- == 0) return &old[i];
  }
  return nullptr;
}

// If the restart is rolled back, the files return to the old version.
LayerOwner owner_in_other_version(const ClusterState& state, const JobSpec& job,
                                  std::uint32_t index) {
  if (job.service.empty()) return {};
  const ServiceRecord& service = registry::find_service_record(state, job.service);
  if (!is_deploying(service) || !passes_files_on(state, service)) return {};
  const ServiceDeployment& deployment = *service.deployment;
  if (job.version != deployment.to && job.version != deployment.from) return {};
  const std::uint32_t number = job.version == deployment.to ? deployment.from : deployment.to;
  const JobRecord* other = state.find(JobId(find_version(service, number)->job));
  return {other, replaced_instance(other->tasks.front(), service, index)};
}

const TaskRecord* find_last_run(const ClusterState& state, const JobTask& task) {
  if (task.attempt == 0) return nullptr;
  const TaskKey key{jobs_framework(), task.task};
  const TaskRecord* last = state.find(key);
  for (auto at = state.history().rbegin(); last == nullptr && at != state.history().rend(); ++at) {
    if (at->key == key) last = &*at;
  }
  const bool has_run = last != nullptr && last->status.state != TaskState::dropped &&
                       last->status.reason != "launch_failed";
  return has_run ? last : nullptr;
}

AgentId agent_that_ran(const ClusterState& state, const JobTask& task) {
  const TaskRecord* last = find_last_run(state, task);
  return last == nullptr ? AgentId() : last->agent;
}

// Such a volume hides no file of the writable layer.
bool is_anonymous_inside_bind(const VolumeMount& mount, const std::vector<VolumeMount>& all) {
  return mount.per_instance && std::ranges::any_of(all, [&](const VolumeMount& above) {
           return (above.kind == VolumeKind::host || above.kind == VolumeKind::sandbox) &&
                  is_mounted_within(mount.target, above.target);
         });
}

// Leaves out how an instance is scheduled, restarted, reached and mapped to the machine's users.
// These depend on the release and on the other services of a Compose file, so they can differ for
// an unchanged service.
StageSpec container_of(StageSpec stage) {
  TaskSettings& settings = stage.settings;
  settings.mem_max = memory_limit_of(settings, stage.resources).to_double();
  stage.resources.set("mem", Scalar());
  stage.instances = 1;
  settings.colocate_resources.clear();
  settings.restart_when = RestartCondition::always;
  settings.restart_limit = 0;
  settings.network.aliases.clear();
  settings.network.links.clear();
  settings.network.segments.clear();
  for (PublishedPort& port : settings.network.publish) port.port = 0;
  settings.colocate.clear();
  settings.unreachable_max = {};
  settings.submitter.project_rights.clear();
  settings.file_owner.clear();
  std::erase_if(settings.volumes, [all = settings.volumes](const VolumeMount& mount) {
    return is_anonymous_inside_bind(mount, all);
  });
  return stage;
}

}  // namespace

bool passes_files_on(const ClusterState& state, const ServiceRecord& service) {
  if (!service.deployment) return false;
  const ServiceVersion* from = find_version(service, service.deployment->from);
  const ServiceVersion* to = find_version(service, service.deployment->to);
  if (from == nullptr || to == nullptr || from->images != to->images) return false;
  const JobRecord* old = state.find(JobId(from->job));
  const JobRecord* fresh = state.find(JobId(to->job));
  if (old == nullptr || fresh == nullptr) return false;
  const StageSpec& next = fresh->spec.stages.front();
  if (!next.settings.keep_files || next.settings.gang) return false;
  const StageSpec& before = old->spec.stages.front();
  return container_of(before) == container_of(comparable_with(before, next));
}

AgentId agent_with_files(const ClusterState& state, const JobRecord& job, std::uint32_t index,
                         bool was_wanted) {
  const JobTasks& tasks = job.tasks.front();
  const LayerOwner other = owner_in_other_version(state, job.spec, index);
  if (other.task != nullptr && other.task->ended_at > tasks[index].ended_at)
    return agent_that_ran(state, *other.task);
  // A number that is used again beside running ones may be meant to move an instance elsewhere.
  if (!was_wanted &&
      std::ranges::find(tasks, JobTask::State::launched, &JobTask::state) != tasks.end())
    return {};
  return agent_that_ran(state, tasks[index]);
}

bool was_stopped_with_files(const ClusterState& state, const JobRecord& job, std::uint32_t index) {
  WallTime started_at;
  for (const ScalingDecision& one :
       registry::find_service_record(state, job.spec.service).decisions) {
    if (one.from == 0) started_at = one.at;
  }
  if (started_at == WallTime()) return false;
  const JobTask& own = job.tasks.front()[index];
  const JobTask* other = owner_in_other_version(state, job.spec, index).task;
  const TaskRecord* last =
      find_last_run(state, other != nullptr && other->ended_at > own.ended_at ? *other : own);
  return last != nullptr && last->launched_at < started_at;
}

void label_kept_files(const ClusterState& state, const JobRecord& job, TaskSpec& task) {
  task.labels[job_instance_label] = std::to_string(submission_stamp(job));
  LayerOwner owner = owner_in_other_version(state, job.spec, task.job->index);
  if (owner.task == nullptr) owner = {&job, &job.tasks.front()[task.job->index]};
  if (owner.task->attempt == 0) return;
  task.labels[files_task_label] = owner.task->task.value();
  task.labels[files_job_label] = std::to_string(submission_stamp(*owner.job));
}

}  // namespace cluster::jobs
