// The engine of services on a real state, with simulated agents and tasks. The command of a version
// says how its instances behave:
//
//   fail   they end at once            late   they become ready, and fail a second later
//   hang   they never become ready     slow   they are ready after a second
//
// All others are ready at once. Operators' changes and faults are functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "master/controllers/services/core.hpp"
#include "master/jobs/fit/instance_places.hpp"
#include "master/jobs/homes.hpp"
#include "master/service_rules/rollout.hpp"
#include "tests/catch.hpp"

namespace cluster::services {

inline ServiceTuning quick_tuning() {
  return {.healthy_for = {},
          .drain_max = std::chrono::seconds(20),
          .balance_after = std::chrono::seconds(2),
          .move_max = std::chrono::seconds(5)};
}

struct ServiceWorld {
  explicit ServiceWorld(std::uint64_t seed = 1, ServiceTuning tuned = quick_tuning())
      : random(seed), tuning(tuned) {
    apply(state.raise_to_served());
    apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
    for (int i = 0; i < 4; ++i) add_agent("a" + std::to_string(i));
    lead();
  }

  std::function<void(ClusterCommand&)> before_apply;

  // A new leader has a new engine on the same state.
  void lead() {
    keys = {};
    core.emplace(state, keys, now, Logger(), tuning);
  }

  void add_agent(const std::string& name,
                 const std::map<std::string, std::string>& attributes = {}) {
    apply(
        RegisterAgent{{.id = AgentId(name),
                       .total = Resources::parse("cpus:100;disk:1000;ports:[31000-31099]").value(),
                       .attributes = attributes}});
  }
  void drain(const std::string& agent) {
    apply(SetService{AgentId(agent), AgentRecord::Service::draining, wall});
  }

  std::vector<ClusterEvent> apply(ClusterCommand command) {
    if (before_apply) before_apply(command);
    position = position.next();
    auto events = state.apply(position, command);
    if (core) core->on(now, events);
    for (const ClusterEvent& event : events) {
      if (event.kind == ClusterEvent::Kind::task_ended) running.erase(event.task.task);
    }
    return events;
  }

  static JobSpec job(const std::string& name, const std::string& command, std::uint32_t instances) {
    StageSpec stage{.name = "main", .instances = instances};
    stage.command.shell = command;
    stage.resources.set("cpus", Scalar::whole(1));
    return {.id = {}, .name = name, .kind = JobKind::service, .stages = {stage}};
  }

  // Stores what an operator's change returns. Returns the error.
  std::string save(Result<ChangedService> changed, const std::string& name,
                   std::uint64_t revision) {
    if (!changed) return changed.error().context;
    const auto events = apply(SetDocument{.name = document_of_service(name),
                                          .value = Bytes(to_json(changed->record)),
                                          .replaces = revision,
                                          .jobs = changed->jobs,
                                          .at = wall});
    return events.front().kind == ClusterEvent::Kind::refused ? events.front().message : "";
  }
  std::string deploy(JobSpec job, ServiceSettings settings = {}) {
    const std::string name = job.name;
    const auto known = find_service(state, name);
    return save(services::deploy(state, known ? &known->record : nullptr,
                                 {.job = std::move(job), .settings = std::move(settings)},
                                 {.by = "alice", .at = wall}),
                name, known ? known->revision : 0);
  }
  std::string change(const std::string& name, wire::ServiceAction action,
                     std::uint32_t number = 0) {
    const auto known = find_service(state, name);
    if (!known) return known.error().context;
    return save(services::change(state, known->record, {name, action, number}, {"alice", wall}),
                name, known->revision);
  }

  ServiceRecord service(const std::string& name) const { return find_service(state, name)->record; }
  DeploymentState deployment(const std::string& name) const {
    return service(name).deployment->state;
  }

  bool is_ready(const TaskId& task) const {
    const auto found = running.find(task);
    return found != running.end() && found->second.ready_at <= now;
  }
  TaskStatus status_of(const TaskRecord& task) const {
    TaskStatus status = task.status;
    if (!is_ready(task.key.task)) return status;
    status.state = TaskState::running;
    status.at =
        wall - std::chrono::floor<WallTime::duration>(now - running.at(task.key.task).ready_at);
    return status;
  }
  // Counts the ready instances that are wanted: of one version, or of all that clients use.
  std::uint32_t ready(const std::string& name, std::uint32_t version = 0) const {
    const ServiceRecord record = service(name);
    std::uint32_t count = 0;
    for (const auto& [id, job] : state.jobs()) {
      if (job.spec.service != name || (version != 0 && job.spec.version != version)) continue;
      if (version == 0 && !serves_clients(record, job.spec.version)) continue;
      for (const JobTask& task : job.tasks.front()) {
        count += is_wanted(task) && task.state == JobTask::State::launched && is_ready(task.task);
      }
    }
    return count;
  }
  // Counts the running instances of a version by the values of an attribute of their agents.
  std::map<std::string, int> spread_of(const JobId& job, const std::string& attribute) const {
    std::map<std::string, int> counts;
    for (const auto& [id, process] : running) {
      const TaskRecord* task = state.find(TaskKey{jobs_framework(), id});
      if (task == nullptr || !task->job || task->job->job != job) continue;
      ++counts[*jobs::attribute_of(*state.find(process.agent), attribute)];
    }
    return counts;
  }
  std::uint32_t on(const std::string& agent) const {
    return static_cast<std::uint32_t>(std::ranges::count_if(
        running, [&](const auto& one) { return one.second.agent.value() == agent; }));
  }

  void report_connections() {
    for (const auto& [id, agent] : state.agents()) {
      if (silent.contains(id) != reported_silent.contains(id)) core->on_connection(id);
    }
    reported_silent = silent;
  }

  // Lets the engine act, then the job scheduler and the agents, and passes some time.
  void step(Duration time = std::chrono::milliseconds(100)) {
    report_connections();
    ServiceEffects effects;
    keys.run_due({now, wall}, [&](const std::string& key) {
      core->reconcile(
          key, {now, wall},
          [this](const TaskRecord& task) -> std::optional<TaskStatus> {
            if (silent.contains(task.agent)) return std::nullopt;
            return status_of(task);
          },
          [this](const AgentId& agent) { return !silent.contains(agent); }, effects);
    });
    for (const auto& [service, command] : effects.proposals) {
      if (on_proposal) on_proposal(service, command);
      const auto result = master::result_of(apply(command));
      INFO((result ? "" : result.error().context));
      CHECK(result);
      core->on_result(now, service, result);
    }
    for (const ApprovalRequest& request : effects.approvals) approvals.push_back(request);
    for (const VolumeRequest& request : effects.volume_requests) {
      core->on_volume_answer(now, request, on_volume(request));
    }
    run_tasks();
    now += time;
    wall += std::chrono::duration_cast<WallTime::duration>(time);
    for (const auto& [task, process] : running) {
      const bool is_news = process.ready_at <= now && process.ready_at > now - time;
      if (is_news) report(task);
    }
  }
  void run(int steps) {
    for (int i = 0; i < steps; ++i) step();
  }

  void run_tasks() {
    std::vector<std::pair<JobRef, TaskId>> pieces;  // With a task: to end. Without: to launch.
    for (const auto& [id, job] : state.jobs()) {
      for (std::uint32_t i = 0; i < job.tasks.front().size(); ++i) {
        const JobTask& task = job.tasks.front()[i];
        const bool is_launched = task.state == JobTask::State::launched;
        const bool is_active = job.state == JobState::active && is_wanted(task);
        if (!is_launched && is_active && wall - task.ended_at > std::chrono::milliseconds(300)) {
          pieces.push_back({{id, 0, i, next_attempt(*state.find(id), task)}, {}});
        }
        const TaskRecord* record =
            is_launched ? state.find(TaskKey{jobs_framework(), task.task}) : nullptr;
        const bool is_over = !is_active && wall - task.retired_at >= stop_delay;
        const bool ends = record != nullptr && (is_over || record->kill_requested);
        if (ends && !silent.contains(record->agent)) pieces.push_back({{id, 0, i, 0}, task.task});
      }
    }
    for (const auto& [ref, task] : pieces) {
      if (task.empty()) {
        launch(ref);
      } else {
        end(task, TaskState::killed);
      }
    }
    std::vector<TaskId> failed;
    for (const auto& [task, process] : running) {
      if (process.fails_at <= now) failed.push_back(task);
    }
    for (const TaskId& task : failed) end(task, TaskState::failed);
  }

  // Returns the agent that the job scheduler would choose for another instance; null: there is
  // none.
  const AgentRecord* place_for(const JobId& job) const {
    jobs::InstancePlaces places(state, *state.find(job));
    const AgentRecord* best = nullptr;
    std::pair<jobs::PlaceRank, std::uint32_t> lowest;
    for (const auto& [id, agent] : state.agents()) {
      const auto rank = places.rank_of(id, AgentId());
      if (!rank || silent.contains(id)) continue;
      const std::pair value{*rank, on(id.value())};
      if (best != nullptr && value >= lowest) continue;
      best = &agent;
      lowest = value;
    }
    return best;
  }

  void launch(const JobRef& ref) {
    const auto home = jobs::Homes(state).home_of(state.find(ref.job)->spec, ref.index);
    const AgentRecord* best = home ? state.find(*home) : place_for(ref.job);
    const bool is_there = best != nullptr && best->state == AgentRecord::State::registered &&
                          best->service == AgentRecord::Service::active;
    if (!is_there) return;
    const TaskId task(ref.job.value() + ".main." + std::to_string(ref.index) + "." +
                      std::to_string(ref.attempt));
    const AgentId agent = best->id;
    apply(LaunchTask{{.key = {jobs_framework(), task},
                      .agent = agent,
                      .resources = state.find(ref.job)->spec.stages.front().resources,
                      .job = ref,
                      .launched_at = wall}});
    if (state.find(TaskKey{jobs_framework(), task}) == nullptr) return;  // It was refused.
    const std::string command = state.find(ref.job)->spec.stages.front().command.shell;
    const Time later = now + std::chrono::seconds(1);
    running[task] = {.agent = agent,
                     .ready_at = command == "hang" || command == "fail" ? time_never
                                 : command == "slow"                    ? later
                                                                        : now,
                     .fails_at = command == "fail"   ? now
                                 : command == "late" ? later
                                                     : time_never};
    report(task);
  }
  void report(const TaskId& task) {
    const TaskKey key{jobs_framework(), task};
    core->on_report(now, key, status_of(*state.find(key)));
  }

  void end(const TaskId& task, TaskState how) {
    const TaskKey key{jobs_framework(), task};
    apply(EndTask{.key = key, .status = {.state = how, .sequence = 9, .at = wall}});
    apply(AcknowledgeTask{key});
  }
  void lose(const std::string& agent) {
    apply(LoseAgent{.agent = AgentId(agent), .reason = "agent_lost", .at = wall});
    const std::set<TaskKey> ended = state.ended_tasks();
    for (const TaskKey& key : ended) apply(AcknowledgeTask{key});
  }

  struct Process {
    AgentId agent;
    Time ready_at{};
    Time fails_at = time_never;
  };

  Random random;
  const ServiceTuning tuning;
  ClusterState state;
  Position position;
  Time now = Time(std::chrono::seconds(1000));
  WallTime wall = WallTime(std::chrono::seconds(1'000'000));
  std::map<TaskId, Process> running;
  Duration stop_delay{};
  std::set<AgentId> silent;  // They don't talk to the leader, but their tasks go on.
  std::set<AgentId> reported_silent;
  std::vector<ApprovalRequest> approvals;
  std::function<void(const std::string& service, const ClusterCommand&)> on_proposal;
  std::function<Result<wire::VolumeProgress>(const VolumeRequest&)> on_volume =
      [](const VolumeRequest&) { return wire::VolumeProgress{.is_done = true}; };
  master::KeyQueue keys;
  std::optional<ServiceCore> core;
};

}  // namespace cluster::services
