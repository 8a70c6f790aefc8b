// A job core on a real registry and a real allocator. The test controls the clock, what is free on
// the agents, and the commits.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "master/jobs/core.hpp"
#include "master/jobs/task.hpp"
#include "tests/catch.hpp"

namespace cluster::jobs {

using Ids = std::vector<std::string>;

inline constexpr std::string_view all_of_agent = "cpus:4;mem:4096";

inline Resources amount(std::string_view text) { return *Resources::parse(text); }

inline StageSpec stage_of(std::string name, std::uint32_t instances,
                          std::string_view need = "cpus:1") {
  StageSpec stage;
  stage.name = std::move(name);
  stage.command.shell = "true";
  stage.instances = instances;
  stage.resources = amount(need);
  return stage;
}

inline JobSpec job_of(std::string id, JobKind kind, std::vector<StageSpec> stages) {
  return JobSpec{.id = JobId(std::move(id)), .name = "", .kind = kind, .stages = std::move(stages)};
}

struct JobWorld {
  // A leader raises the format first. Only tests of old entries ask for an earlier one.
  explicit JobWorld(std::uint32_t format = registry::format_oldest_served) {
    const bool is_served = format == registry::format_oldest_served;
    apply(is_served ? state.raise_to_served() : RaiseFormat{format, "test"});
    apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
    lead();
  }

  // Starts a new leader: a new core on the current state, subscribed to its master. Nothing is free
  // until the test says so.
  void lead() {
    effects = {};
    allocator.emplace();
    allocator->add_framework(jobs_framework(), "*");
    allocator->suppress(jobs_framework());
    core.emplace(state, now, wall, Logger());
    tell(TellSubscribed{jobs_framework(), true});
  }

  std::vector<ClusterEvent> apply(const ClusterCommand& command) {
    position = position.next();
    auto events = state.apply(position, command);
    for (const ClusterEvent& event : events) {
      if (event.kind != ClusterEvent::Kind::task_ended) continue;
      allocator->recover(event.task.framework, event.agent, event.resources, Time::min(),
                         event.account);
    }
    if (core) core->on(now, wall, events, effects);
    return events;
  }

  void tell(const ClientTell& news) { core->on(now, wall, news, effects); }

  void pass(Duration time) {
    now += time;
    wall += std::chrono::duration_cast<std::chrono::milliseconds>(time);
    core->on_time(now, effects);
    if (core->wants_places()) place();
  }

  void add_agent(const std::string& id, std::string_view total) {
    apply(RegisterAgent{{.id = AgentId(id), .hostname = id, .total = amount(total)}});
  }

  void submit(JobSpec job) {
    REQUIRE(problem_of(job).empty());
    // Each job gets a different time, so that they are ordered by submission.
    wall += std::chrono::milliseconds(1);
    apply(SubmitJob{std::move(job), wall});
  }

  void place() {
    const Market market{.allocator = *allocator,
                        .facts_of = [this](const AgentId& id) { return facts[id]; },
                        .has_time = [this] { return has_time; },
                        .volumes = volume_reports};
    core->place(now, market, effects);
  }
  // Says what is free on an agent, and which settings it supports.
  void set_free(const std::string& agent, const Resources& free,
                const std::vector<std::string>& features = {}) {
    allocator->add_agent(AgentId(agent), free);
    std::vector<AgentFeature> all;
    for (const std::string& name : features) all.push_back({name});
    facts[AgentId(agent)] = {.features = std::move(all), .is_connected = true, .can_evict = true};
  }
  // The same, and lets the core place what waits.
  void offer(const std::string& agent, std::string_view free,
             const std::vector<std::string>& features = {}) {
    set_free(agent, amount(free), features);
    place();
  }
  void offer_all(const std::vector<std::string>& agents, std::string_view free) {
    for (const std::string& agent : agents) set_free(agent, amount(free));
    place();
  }

  // Returns the core's requests since the last call.
  template <class Call>
  std::vector<Call> take() {
    std::vector<Call> calls;
    std::erase_if(effects.now, [&](ClientCall& call) {
      if (!std::holds_alternative<Call>(call)) return false;
      calls.push_back(std::get<Call>(call));
      return true;
    });
    return calls;
  }

  // Returns the tasks that were placed since the last call.
  std::vector<TaskSpec> placed() {
    std::vector<TaskSpec> tasks;
    for (JobLaunch& launch : std::exchange(effects.launches, {})) {
      tasks.push_back(std::move(launch.task));
    }
    return tasks;
  }
  // Returns their number for each agent.
  std::map<std::string, int> placed_on() {
    std::map<std::string, int> counts;
    for (const JobLaunch& launch : std::exchange(effects.launches, {})) {
      ++counts[launch.agent.value()];
    }
    return counts;
  }
  std::vector<std::string> placed_ids() {
    std::vector<std::string> ids;
    for (const TaskSpec& task : placed()) ids.push_back(task.id.value());
    return ids;
  }

  bool commit_launch(const TaskSpec& task, const std::string& agent) {
    TaskRecord record{.key = {jobs_framework(), task.id},
                      .agent = AgentId(agent),
                      .name = task.name,
                      .resources = task.resources,
                      .job = task.job,
                      .launched_at = wall};
    return apply(LaunchTask{record}).front().kind == ClusterEvent::Kind::task_launched;
  }
  // Commits the placed tasks of `agent` to the registry.
  std::vector<std::string> commit_placed(const std::string& agent) {
    std::vector<std::string> ids;
    for (const TaskSpec& task : placed()) {
      REQUIRE(commit_launch(task, agent));
      ids.push_back(task.id.value());
    }
    return ids;
  }

  void end(const std::string& task, TaskState as, std::optional<TaskExit> exit = std::nullopt,
           std::string reason = "") {
    TaskStatus status{.task = TaskId(task), .state = as, .sequence = 2, .exit = exit, .at = wall};
    status.reason = std::move(reason);
    apply(EndTask{{jobs_framework(), TaskId(task)}, status});
    apply(AcknowledgeTask{{jobs_framework(), TaskId(task)}});
  }
  void finish(const std::string& task) { end(task, TaskState::finished, TaskExit{0, 0}); }
  void fail(const std::string& task) { end(task, TaskState::failed, TaskExit{1, 0}); }

  std::string why() { return core->pending(now).rows.at(0).why; }
  JobState state_of(const std::string& job) { return state.jobs().at(JobId(job)).state; }

  ClusterState state;
  std::optional<JobCore> core;
  JobEffects effects;
  std::optional<Allocator> allocator;
  std::map<AgentId, AgentFacts> facts;
  const master::VolumeReports* volume_reports = nullptr;
  bool has_time = true;  // False: each round takes too long.
  Time now = Time{} + std::chrono::hours(1);
  WallTime wall{std::chrono::hours(24 * 365 * 50)};
  Position position;
};

}  // namespace cluster::jobs
