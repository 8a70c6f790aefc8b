// Measures how fast the job scheduler places tasks, on simulated agents and without a log.
//
//   placement_bench [--agents 10000] [--tasks 50000]
//
//   placement_plain   tasks without a rule
//   placement_rule    agents must have an attribute
//   placement_spread  tasks are divided evenly among racks, and no host gets more than 8
//   placement_gang    all agents are full of less important tasks: a gang of 64 finds whom it
//   evicts,
//                     and starts when they have ended
//
// It prints one JSON line for each. The rates count processor time, and `limit` is the rate of
// claims alone, without the search for an agent.
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/format.hpp"
#include "master/jobs/core.hpp"

using namespace cluster;

namespace {

constexpr std::uint32_t racks = 100;
constexpr std::uint32_t gang_size = 64;

double cpu_seconds() {
  timespec now{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

AgentId agent_at(std::uint32_t number) { return AgentId("agent-" + std::to_string(number)); }

// A leader's state, its allocator and its job scheduler. Each agent has room for eight tasks.
class Leader {
 public:
  explicit Leader(std::uint32_t agents) {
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
    core.emplace(state, now, wall, Logger(), jobs::JobTuning{.launching_max = 10'000'000});
    core->on(now, wall, scheduler::TellSubscribed{jobs_framework(), true}, effects);
  }

  void apply(const ClusterCommand& command) {
    const auto events = state.apply(state.applied().next(), command);
    if (!events.empty() && events.front().kind == ClusterEvent::Kind::refused) {
      std::fprintf(stderr, "placement_bench: refused: %s\n", events.front().message.c_str());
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

  const Resources room = *Resources::parse("cpus:8;mem:65536");
  ClusterState state;
  Allocator allocator;
  std::optional<jobs::JobCore> core;
  jobs::JobEffects effects;
  Time now = Time{} + std::chrono::hours(1);
  WallTime wall{std::chrono::hours(24 * 365 * 56)};
};

void measure_rate(const char* bench, std::uint32_t agents, std::uint32_t tasks,
                  const TaskSettings& settings, double target) {
  Leader leader(agents);
  leader.submit("job", tasks, settings);
  double seconds = 0;
  std::size_t placed = 0;
  while (placed < tasks) {
    seconds += leader.place();
    if (leader.effects.launches.empty()) break;
    placed += leader.effects.launches.size();
    leader.launch();
  }
  const Resources need = *Resources::parse("cpus:1");
  Leader other(agents);
  const double begun = cpu_seconds();
  for (std::uint32_t i = 0; i < tasks; ++i) {
    other.allocator.claim({jobs_framework(), agent_at(i % agents), need, {}});
  }
  const double alone = cpu_seconds() - begun;
  std::printf(
      "{\"bench\":\"%s\",\"agents\":%u,\"tasks\":%zu,\"per_s\":%.0f,\"limit\":{\"per_s\":%.0f},"
      "\"target\":{\"per_s\":%.0f}}\n",
      bench, agents, placed, static_cast<double>(placed) / seconds, tasks / alone, target);
}

void measure_gang(std::uint32_t agents) {
  Leader leader(agents);
  leader.submit("night", agents * 8, {.task_class = TaskClass::best_effort});
  while (leader.place(), !leader.effects.launches.empty()) leader.launch();
  leader.submit("gang", gang_size, {.task_class = TaskClass::production, .gang = true}, "cpus:8");
  const double search = leader.place();
  const auto evictions = std::exchange(leader.effects.evictions, {});
  for (const jobs::Eviction& one : evictions) {
    TaskStatus status{.task = one.task,
                      .state = TaskState::failed,
                      .sequence = 2,
                      .exit = TaskExit{0, 15},
                      .at = leader.wall};
    status.reason = "evicted";
    leader.apply(EndTask{{jobs_framework(), one.task}, status});
  }
  const double start = leader.place();
  std::printf(
      "{\"bench\":\"placement_gang\",\"agents\":%u,\"tasks\":%zu,\"evictions\":%zu,"
      "\"search_ms\":%.1f,\"start_ms\":%.1f,\"target\":{\"ms\":50}}\n",
      agents, leader.effects.launches.size(), evictions.size(), search * 1000, start * 1000);
}

}  // namespace

int main(int argc, char** argv) {
  std::uint32_t agents = 10'000;
  std::uint32_t tasks = 50'000;
  for (int i = 1; i + 1 < argc; i += 2) {
    const std::string_view flag = argv[i];
    (flag == "--agents" ? agents : tasks) = static_cast<std::uint32_t>(std::atoi(argv[i + 1]));
  }
  const auto rule = [](const char* attribute, PlacementOperator is, const char* value) {
    return PlacementRule{.attribute = attribute, .rule = is, .value = value};
  };
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  measure_rate("placement_plain", agents, tasks, {}, 200'000);
  measure_rate("placement_rule", agents, tasks / 2,
               {.placement = {rule("disk", PlacementOperator::is, "ssd")}}, 200'000);
  measure_rate("placement_spread", agents, tasks,
               {.placement = {rule("rack", PlacementOperator::spread, ""),
                              rule("hostname", PlacementOperator::at_most, "8")}},
               20'000);
  measure_gang(agents);
  return 0;
}
