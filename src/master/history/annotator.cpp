#include "master/history/annotator.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "api/model/job_graph.hpp"
#include "api/model/service.hpp"
#include "api/model/task_ends.hpp"
#include "cluster/text.hpp"
#include "master/history/service_events.hpp"
#include "master/history/volume_events.hpp"
#include "master/state/gang_end.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::master {
namespace {

constexpr const char* reason_moved = "moved";

StopCause move_cause() {
  return {.reason = reason_moved, .message = "moved to another agent", .is_event = true};
}

bool is_on_draining_agent(const ClusterState& state, const TaskRecord& task) {
  const AgentRecord* agent = state.find(task.agent);
  return agent != nullptr && agent->service == AgentRecord::Service::draining;
}

// For a task whose kill has no stored cause. Among tasks of jobs, only a drain requests such a
// kill.
bool is_killed_by_cancelled_drain(const ClusterState& state, const TaskRecord& task) {
  if (!task.job || !task.kill_requested) return false;
  const JobRecord& job = *state.find(task.job->job);
  return job.spec.service.empty() || job.state != JobState::active ||
         !is_wanted(job.tasks[task.job->stage][task.job->index]);
}

StopCause cause_in_batch(const JobRecord& job, std::uint32_t stage) {
  const StageRecord record = stage < job.stages.size() ? job.stages[stage] : StageRecord();
  if (record.abort != StageRecord::Abort::none) {
    return {.reason = "gang_aborted",
            .message = "rank " + std::to_string(record.abort_rank) +
                       " of its gang ended: " + record.abort_reason};
  }
  return {.reason = fails_its_job(record) ? "stage_failed" : "job_stopped", .message = job.message};
}

// A move launches the replacement before the instance retires; scaling down launches nothing.
bool has_launched_between(const ClusterState& state, const JobRecord& job, WallTime first,
                          WallTime last) {
  return std::ranges::any_of(job.tasks.front(), [&](const JobTask& instance) {
    const TaskRecord* task = state.find(TaskKey{jobs_framework(), instance.task});
    return task != nullptr && task->launched_at > first && task->launched_at < last;
  });
}

StopCause cause_in_service(const ClusterState& state, const ServiceRecord& service,
                           const JobRecord& job, WallTime retired_at) {
  if (service.is_stopping)
    return {.reason = "service_removed", .message = "its service was removed"};
  const ServiceDeployment deployment = service.deployment.value_or(ServiceDeployment());
  const bool is_back = deployment.state == DeploymentState::rolling_back ||
                       deployment.state == DeploymentState::rolled_back;
  const std::uint32_t target = is_back ? deployment.from : deployment.to;
  const bool stays =
      deployment.state == DeploymentState::failed && job.spec.version == deployment.from;
  if (target != 0 && target != job.spec.version && !stays) {
    return {.reason = "replaced",
            .message = "replaced by version " + std::to_string(target) +
                       (is_back ? " in a rollback" : "")};
  }
  const auto last = std::find_if(
      service.decisions.rbegin(), service.decisions.rend(),
      [&](const ScalingDecision& one) { return one.from != one.to && one.at <= retired_at; });
  if (last == service.decisions.rend() || last->to > last->from) return move_cause();
  const bool is_ordered = job.spec.stages.front().settings.ordered;
  if (!is_ordered && has_launched_between(state, job, last->at, retired_at)) return move_cause();
  return {.reason = "scaled_down",
          .message = "its service was scaled to " + count_of(last->to, "instance")};
}

// The controller of a service kills a wanted instance so that it starts in another place.
StopCause cause_of_relocation(const ClusterState& state, const JobRecord& job,
                              std::uint32_t index) {
  const ServiceVolumes& volumes = registry::find_service_volumes(state, job.spec.service);
  const bool has_other_copy = std::ranges::any_of(volumes.homes, [&](const VolumeHome& home) {
    return home.instance == index && (home.must_stop || is_disputed(home));
  });
  if (!has_other_copy) return move_cause();
  return {.reason = "volume_changed",
          .message = "another copy of its volume was chosen, or may be newer",
          .is_event = true};
}

}  // namespace

StopCause drain_cause() {
  return {.reason = reason_agent_draining, .message = "its agent was drained", .is_event = true};
}

void Annotator::annotate(const ClusterState& state, WallTime now, ClusterCommand& command) {
  auto* request = std::get_if<Audited>(&command);
  if (request == nullptr) return annotate(state, now, {}, command);
  const ClusterCommand& inner = request->command->command;
  if (!std::holds_alternative<KillTask>(inner) && !std::holds_alternative<SetDocument>(inner))
    return;
  auto copy = std::make_shared<AnyCommand>(*request->command);
  annotate(state, now, request->who, copy->command);
  request->command = std::move(copy);
}

void Annotator::annotate(const ClusterState& state, WallTime now, const std::string& actor,
                         ClusterCommand& command) {
  if (auto* set = std::get_if<SetDocument>(&command)) {
    if (set->events.empty()) set->events = service_events(state, *set, now);
    if (set->events.empty()) set->events = volume_events(state, *set, now);
    for (EventFacts& event : set->events) {
      if (!actor.empty() && event.kind == "deployment_failed") event.kind = "deployment_cancelled";
    }
  }
  const auto* kill = std::get_if<KillTask>(&command);
  if (kill == nullptr) return;
  StopTask stop{.key = kill->key};
  if (!actor.empty()) {
    stop.cause = {.reason = reason_operator,
                  .message = "killed by " + actor,
                  .actor = actor,
                  .is_event = true};
  } else if (const TaskRecord* task = state.find(kill->key)) {
    stop.cause = cause_of_kill(state, *task);
  }
  if (!stop.cause.reason.empty()) command = std::move(stop);
}

StopCause Annotator::cause_of_kill(const ClusterState& state, const TaskRecord& task) {
  if (!task.job || is_terminal(task.status.state)) return {};
  const JobRecord& job = *state.find(task.job->job);
  if (registry::is_gang_complete(state, job, task.job->stage))
    return {.reason = "gang_complete", .message = "rank 0 of its gang has succeeded"};
  if (job.spec.kind == JobKind::batch || job.state != JobState::active) {
    return cause_in_batch(job, task.job->stage);
  }
  const JobTask& instance = job.tasks[task.job->stage][task.job->index];
  const StopCause cause = is_wanted(instance)
                              ? cause_of_relocation(state, job, task.job->index)
                              : cause_of_retirement(state, job, instance.retired_at);
  return cause.reason == reason_moved && is_on_draining_agent(state, task) ? drain_cause() : cause;
}

const StopCause& Annotator::cause_of_retirement(const ClusterState& state, const JobRecord& job,
                                                WallTime retired_at) {
  const auto service = documents::services.find(state, job.spec.service);
  const std::tuple key(job.spec.id, retired_at, service.revision());
  if (std::exchange(retirement_, key) == key) return retirement_cause_;
  retirement_cause_ = {.reason = "scaled_down", .message = "its job needs fewer instances"};
  if (service) {
    retirement_cause_ = cause_in_service(state, *service, job, retired_at);
  }
  return retirement_cause_;
}

void explain_kill(const ClusterState& state, const TaskRecord& task, TaskStatus& end) {
  if (end.state != TaskState::killed || !end.reason.empty()) return;
  StopCause cause = *task.details->stop;
  if (cause.reason.empty() &&
      (is_on_draining_agent(state, task) || is_killed_by_cancelled_drain(state, task))) {
    cause = drain_cause();
    if (!task.job) cause.message.clear();  // Frameworks may parse the agent's message.
  }
  if (cause.reason.empty()) {
    if (!task.kill_requested) {
      cause.reason = "killed_on_agent";
    } else if (!task.job) {
      const auto framework = state.find(task.key.framework)->state;
      cause.reason =
          framework == FrameworkRecord::State::removed ? "framework_removed" : "framework";
    }
  }
  const std::string detail = detail_of(end);
  end.reason = std::move(cause.reason);
  if (!cause.message.empty()) end.message = cause.message + (detail.empty() ? "" : "; " + detail);
}

}  // namespace cluster::master
