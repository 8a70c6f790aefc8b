// Counts the instances of a service. Only those whose task or agent has changed are looked up.
#include <algorithm>
#include <utility>

#include "api/model/clocks.hpp"
#include "master/controllers/services/round.hpp"

namespace cluster::services {
namespace {

// Returns how long the task has had this status at least. Each change of its readiness, and each
// restart, gives it a new one.
Duration age_of_status(const TaskStatus& status, WallTime now) {
  if (status.at == WallTime()) return {};
  return std::max<Duration>(now - status.at - clock_offset_min, Duration::zero());
}

// Returns how long a task without checks must run to count as ready. Those of the first deployment
// replace nothing, so only a program that fails at once is worth waiting for.
Duration unchecked_time(const ServiceRecord& service, const ServiceVersion& version,
                        const TaskRecord& task, const ServiceTuning& tuning) {
  const auto& latest = service.deployment;
  if (version.number != 1 || !latest) return tuning.healthy_for;
  // A task that has counted must go on counting when the next deployment begins.
  const bool is_first = latest->from != 0
                            ? task.launched_at <= latest->started_at
                            : is_deploying(service) || task.launched_at <= latest->ended_at;
  return is_first ? std::min<Duration>(tuning.healthy_for, std::chrono::seconds(1))
                  : tuning.healthy_for;
}

}  // namespace

void ServiceCore::on_connection(const AgentId& agent) {
  const TasksOfAgent* its = services_.empty() ? nullptr : state_.tasks_of(agent);
  if (its == nullptr) return;
  for (const TaskKey& key : its->keys) {
    const TaskRecord* task = state_.find(key);
    if (task != nullptr && task->job) forget_instance(task->job->job, task->job->index);
  }
}

// Returns the job's service, or null.
LiveService* ServiceCore::forget_instance(const JobId& id, std::optional<std::uint32_t> index) {
  const JobRecord* job = state_.find(id);
  if (job == nullptr || job->spec.service.empty()) return nullptr;
  const auto service = services_.find(job->spec.service);
  if (service == services_.end()) return nullptr;
  for (auto& [version, known] : service->second.readiness) {
    if (index && *index < known.size()) known[*index].unchanged.reset();
  }
  return &service->second;
}

void ServiceCore::count_instances(Round& round) {
  round.live.instances = 0;
  round.live.awaited = 0;
  std::vector<wire::VersionCount> counts;
  for (const ServiceVersion& version : round.service.versions) {
    const JobRecord* job = state_.find(JobId(version.job));
    if (job == nullptr || job->state != JobState::active) continue;
    round.is_ordered = round.is_ordered || job->spec.stages.front().settings.ordered;
    Instances now = count_version(round, version, *job);
    if (version.number == round.service.current) mark_moves(round, now);
    round.live.instances += now.wanted + now.stopping;
    round.live.awaited += now.wanted - now.ready + now.stopping;
    if (now.wanted > 0) {
      counts.push_back({.version = version.number,
                        .wanted = now.wanted,
                        .running = now.up,
                        .ready = now.ready - now.completed,
                        .completed = now.completed,
                        .failed = now.failed});
    }
    round.versions.emplace(version.number, std::move(now));
  }
  std::erase_if(round.live.readiness,
                [&](const auto& entry) { return !round.versions.contains(entry.first); });
  round.live.desired = round.service.is_stopping ? 0 : round.service.instances;
  for (const wire::VersionCount& count : counts)
    round.live.desired -= std::min(round.live.desired, count.completed);
  if (std::exchange(round.live.counts, counts) != counts) {
    round.effects.changed_counts.push_back(round.name);
  }
  // Without the old version's job, the new one gets all instances.
  if (round.goals.size() > 1 && round.find(round.goals.back().version) == nullptr) {
    round.goals = {{round.goals.front().version, round.service.instances}};
  }
}

Instances ServiceCore::count_version(Round& round, const ServiceVersion& version,
                                     const JobRecord& job) {
  const StageSpec& stage = job.spec.stages.front();
  const Time now = round.at.now;
  std::vector<Live::Readiness>& readiness = round.live.readiness[version.number];
  readiness.resize(job.tasks.front().size());
  const auto await_news = [&](const Live::Readiness& known) {
    round.has_silent_agent = round.has_silent_agent || known.is_silent;
    round.wake(std::max(known.proven_at, now + tuning_.settle_interval));
  };
  const auto judge = [&](const TaskRecord& task, Instance& one) {
    if (jobs::is_booked_for_others(bookings_, task.agent, role_of(stage))) one.must_leave = true;
    const std::optional<TaskStatus> status = round.status_of(task);
    Live::Readiness& known = readiness[one.index];
    const Time since = known.attempt == task.job->attempt ? known.since : time_never;
    known = {.attempt = task.job->attempt, .is_silent = !status};
    one.is_up = status && status->state == TaskState::running;
    if (!status) {
      known.since = since;
      one.health = Instance::Health::doubtful;
    } else if (is_ready(*status, stage.settings)) {
      // A new leader has not seen the instance become ready.
      known.since = since != time_never ? since : now - age_of_status(*status, round.at.wall);
      const Duration healthy_for = version.settings.deployment.healthy_for.value_or(
          is_checked(*status, stage.settings)
              ? Duration::zero()
              : unchecked_time(round.service, version, task, tuning_));
      const bool is_proven = now >= known.since + healthy_for;
      one.health = is_proven ? Instance::Health::ready : Instance::Health::doubtful;
      if (!is_proven) known.proven_at = known.since + healthy_for;
    }
    if (!one.must_leave) known.unchanged = one;
    await_news(known);
  };
  const auto find_unchanged = [&](std::uint32_t index, const JobTask& task) -> const Instance* {
    const Live::Readiness& known = readiness[index];
    if (!known.unchanged || known.attempt != task.attempt || now >= known.proven_at) return nullptr;
    await_news(known);
    return &*known.unchanged;
  };
  return instances_of(state_, job, judge, find_unchanged);
}

}  // namespace cluster::services
