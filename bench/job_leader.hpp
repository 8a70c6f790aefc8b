// The masters' job scheduler on simulated agents, without a log.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/model/format.hpp"
#include "master/jobs/core.hpp"

namespace bench {

using namespace cluster;

inline double cpu_seconds() {
  timespec now{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

inline AgentId agent_at(std::uint32_t number) { return AgentId("agent-" + std::to_string(number)); }

// A leader's state, its allocator and its job scheduler.
class JobLeader {
 public:
  explicit JobLeader(std::uint32_t agents, std::string_view each = "cpus:8;mem:65536",
                     const jobs::JobTuning& tuning = {.launching_max = 10'000'000})
      : room(*Resources::parse(each)) {
    constexpr std::uint32_t racks = 100;
    apply(RaiseFormat{.format = registry::format_newest()});
    apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
    allocator.add_framework(jobs_framework(), "*");
    allocator.suppress(jobs_framework());
    for (std::uint32_t i = 0; i < agents; ++i) {
      AgentRecord record{.id = agent_at(i), .hostname = "host-" + std::to_string(i), .total = room};
      record.attributes = {{"rack", std::to_string(i % racks)},
                           {"disk", i % 2 == 0 ? "ssd" : "hdd"}};
      apply(RegisterAgent{std::move(record)});
      allocator.add_agent(agent_at(i), room);
    }
    core.emplace(state, now, wall, Logger(), tuning);
    core->on(now, wall, scheduler::TellSubscribed{jobs_framework(), true}, effects);
  }

  void apply(const ClusterCommand& command) {
    const auto events = state.apply(state.applied().next(), command);
    if (!events.empty() && events.front().kind == ClusterEvent::Kind::refused) {
      std::fprintf(stderr, "refused: %s\n", events.front().message.c_str());
      std::exit(1);
    }
    for (const ClusterEvent& event : events) {
      if (event.kind != ClusterEvent::Kind::task_ended) continue;
      allocator.recover(event.task.framework, event.agent, event.resources, Time::min(),
                        event.account);
    }
    if (core) core->on(now, wall, events, effects);
  }

  void submit(const std::string& id, std::uint32_t tasks, TaskSettings settings,
              std::string_view need = "cpus:1") {
    StageSpec stage{.name = "main", .instances = tasks};
    stage.command.argv = {"true"};
    stage.resources = *Resources::parse(need);
    stage.settings = std::move(settings);
    if (!stage.settings.gang) stage.settings.array = "1-" + std::to_string(tasks);
    apply(SubmitJob{.job = {.id = JobId(id), .name = id, .stages = {stage}}, .at = wall});
  }

  // Places what waits, and returns how much processor time that took.
  double place() {
    const auto facts_of = [](const AgentId&) { return jobs::AgentFacts{.can_evict = true}; };
    const double begun = cpu_seconds();
    core->place(now, {.allocator = allocator, .facts_of = facts_of}, effects);
    return cpu_seconds() - begun;
  }

  // Commits what was placed.
  void launch() {
    for (const jobs::JobLaunch& one : std::exchange(effects.launches, {})) {
      apply(LaunchTask{{.key = {jobs_framework(), one.task.id},
                        .agent = one.agent,
                        .name = one.task.name,
                        .resources = one.task.resources,
                        .job = one.task.job,
                        .launched_at = wall}});
    }
  }

  const Resources room;
  ClusterState state;
  Allocator allocator;
  std::optional<jobs::JobCore> core;
  jobs::JobEffects effects;
  Time now = Time{} + std::chrono::hours(1);
  WallTime wall{std::chrono::hours(24 * 365 * 56)};
};

}  // namespace bench
