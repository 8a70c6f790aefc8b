#include "master/service_rules/instances.hpp"

#include <algorithm>
#include <utility>

#include "api/model/restart_policy.hpp"
#include "api/model/service_volumes.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::services {
namespace {

// An instance that is killed earlier than this may die although it is wanted again.
constexpr Duration recall_margin = std::chrono::seconds(2);

// True if the instance runs on for so long that it can be wanted again. The job scheduler computes
// the time of its kill in the same way, also if the clock of an earlier leader was ahead.
bool can_return(const Instances& now, const Instance& one, WallTime at) {
  if (one.is_wanted || !one.is_running || one.must_leave || one.health == Instance::Health::down) {
    return false;
  }
  const Duration delay = now.job->spec.stages.front().settings.stop_delay;
  const WallTime retired = now.job->tasks.front()[one.index].retired_at;
  const auto past = std::chrono::duration_cast<Duration>(at - retired);
  return delay - std::clamp(past, Duration::zero(), delay) > recall_margin;
}

}  // namespace

bool is_ready(const TaskStatus& status, const TaskSettings& settings) {
  if (status.state != TaskState::running) return false;
  const auto has = [&](CheckPurpose purpose) {
    return std::ranges::find(settings.checks, purpose, &HealthCheck::purpose) !=
           settings.checks.end();
  };
  return status.healthy.value_or(!has(CheckPurpose::liveness)) &&
         status.ready.value_or(!has(CheckPurpose::readiness));
}

bool is_checked(const TaskStatus& status, const TaskSettings& settings) {
  return !settings.checks.empty() || (settings.image_check.enabled && status.ready.has_value());
}

bool is_leaving(const AgentRecord& agent) {
  return agent.service == AgentRecord::Service::draining ||
         agent.service == AgentRecord::Service::drained;
}

bool writes_alone(const TaskSettings& settings) {
  return std::ranges::any_of(settings.volumes, [](const VolumeMount& one) {
    return is_lone(one) || (one.map_ids && !one.read_only && !one.shared);
  });
}

Instances instances_of(const ClusterState& state, const JobRecord& job, const JudgeTask& judge,
                       const FindUnchanged& find_unchanged) {
  Instances result{.job = &job, .all = {}};
  const JobTasks& tasks = job.tasks.front();
  result.all.reserve(state.launched_tasks(job.spec.id));
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    Instance one{.index = i, .is_wanted = is_wanted(tasks[i]), .agent = {}};
    const bool has_task = tasks[i].state == JobTask::State::launched;
    if (!one.is_wanted && !has_task) continue;
    const Instance* unchanged = has_task && find_unchanged ? find_unchanged(i, tasks[i]) : nullptr;
    const TaskRecord* task =
        has_task && !unchanged ? state.find(TaskKey{jobs_framework(), tasks[i].task}) : nullptr;
    const AgentRecord* agent = task == nullptr ? nullptr : state.find(task->agent);
    if (unchanged != nullptr) {
      one = *unchanged;
      one.is_wanted = is_wanted(tasks[i]);
    } else if (agent != nullptr) {
      one.agent = task->agent;
      one.launched_at = task->launched_at;
      one.must_leave = is_leaving(*agent);
      one.is_running = agent->state == AgentRecord::State::registered;
      if (one.is_running && !task->kill_requested) judge(*task, one);
    }
    if (one.is_wanted) {
      const JobTask::State outcome = effective_state(job.spec, tasks[i]);
      if (outcome == JobTask::State::succeeded) one.health = Instance::Health::ready;
      result.completed += outcome == JobTask::State::succeeded ? 1 : 0;
      result.failed += outcome == JobTask::State::failed ? 1 : 0;
      ++result.wanted;
      result.up += one.is_up ? 1 : 0;
      result.ready += one.health == Instance::Health::ready ? 1 : 0;
      result.down += one.health == Instance::Health::down ? 1 : 0;
    } else {
      result.stopping += one.is_running ? 1 : 0;
    }
    if (one.is_wanted && one.must_leave) {
      ++result.leaving;
      result.leaving_ready += one.health == Instance::Health::ready ? 1 : 0;
    }
    result.all.push_back(std::move(one));
  }
  return result;
}

void mark_leaving(Instances& now, std::uint32_t index) {
  const auto one = std::ranges::lower_bound(now.all, index, {}, &Instance::index);
  if (one == now.all.end() || one->index != index || !one->is_wanted) return;
  if (std::exchange(one->must_leave, true)) return;
  ++now.leaving;
  now.leaving_ready += one->health == Instance::Health::ready ? 1 : 0;
}

SetInstances start(const Instances& now, std::uint32_t count, WallTime at) {
  std::vector<std::uint32_t> chosen;
  for (const Instance& one : now.all) {
    if (chosen.size() < count && can_return(now, one, at)) chosen.push_back(one.index);
  }
  const std::size_t commands = now.job->spec.stages.front().commands.size();
  const std::uint32_t end =
      commands > 0 ? static_cast<std::uint32_t>(commands) : rules::instances_max;
  const JobTasks& tasks = now.job->tasks.front();
  auto taken = now.all.begin();
  for (std::uint32_t i = 0; chosen.size() < count && i < end; ++i) {
    while (taken != now.all.end() && taken->index < i) ++taken;
    const bool is_free = taken == now.all.end() || taken->index != i;
    // A number that has ended for good cannot replace a running instance.
    const bool has_ended =
        i < tasks.size() && effective_state(now.job->spec, tasks[i]) != tasks[i].state;
    if (is_free && !(has_ended && now.leaving > 0)) chosen.push_back(i);
  }
  return want(now, std::move(chosen), true, at);
}

SetInstances want(const Instances& now, std::vector<std::uint32_t> indexes, bool is_wanted,
                  WallTime at) {
  SetInstances command{.job = now.job->spec.id, .ranges = {}, .at = at};
  std::ranges::sort(indexes);
  for (std::uint32_t index : indexes) {
    std::vector<SetInstances::Range>& ranges = command.ranges;
    if (!ranges.empty() && ranges.back().first + ranges.back().count == index) {
      ++ranges.back().count;
    } else {
      ranges.push_back({.first = index, .count = 1, .is_wanted = is_wanted});
    }
  }
  return command;
}

}  // namespace cluster::services
