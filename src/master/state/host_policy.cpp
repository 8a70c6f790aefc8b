#include "master/state/host_policy.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/model/host_privileges.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/service.hpp"
#include "api/wire/spec_codec.hpp"
#include "master/state/access_control.hpp"
#include "master/state/job_lookup.hpp"

namespace cluster::registry {
namespace {

// The stage decides, because the job scheduler adds settings such as the ids of CSI volumes.
const StageSpec* stage_that_runs(const ClusterState& state, const TaskId& task) {
  const JobRecord* job = state.find(job_of_task_id(task.value()));
  if (job == nullptr) return nullptr;
  const StageSpec* stage = stage_of(state.tables(), parse_task_id(job->spec, task.value()));
  if (stage == nullptr || stage->settings.executor.empty()) return stage;
  const auto& stages = job->spec.stages;
  const auto executor = std::ranges::find(stages, stage->settings.executor, &StageSpec::name);
  return executor == stages.end() ? nullptr : &*executor;
}

std::optional<TaskSettings> launched_settings(const ClusterState& state, const TaskKey& key) {
  const TaskRecord* task = state.find(key);
  if (task == nullptr) return std::nullopt;
  auto spec = wire::decode_task_spec(task->own_spec().view());
  if (!spec) return std::nullopt;
  return std::move(spec->settings);
}

}  // namespace

std::string refusal_of_check(const ClusterState& state, const Caller& caller, Right right,
                             const AccessObject& object) {
  const AccessControl access(state);
  if (right == Right::host && !is_shared_cluster(state) &&
      access.rights_of(caller).allows_some(Right::run))
    return {};
  return access.refusal(caller, right, object);
}

std::vector<std::string> host_privileges_of_task(const ClusterState& state, const TaskKey& key) {
  if (key.framework == jobs_framework()) {
    if (const StageSpec* stage = stage_that_runs(state, key.task))
      return host_privileges_of(stage->settings);
  }
  auto settings = launched_settings(state, key);
  if (settings && !settings->executor.empty())
    settings = launched_settings(state, {key.framework, TaskId(settings->executor)});
  if (!settings) return {unconfined_privilege};
  return host_privileges_of(*settings);
}

bool is_confined_service(const ClusterState& state, const std::string& name) {
  const auto service = documents::services.find(state, name);
  return service && std::ranges::any_of(service->versions, [&](const ServiceVersion& version) {
           const bool is_next = service->deployment && service->deployment->to == version.number;
           const JobRecord* job = state.find(JobId(version.job));
           return (is_next || version.number == service->current) && job != nullptr &&
                  has_confined_stage(job->spec);
         });
}

}  // namespace cluster::registry
