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
#include <string>
#include <string_view>
#include <vector>

#include "bench/job_leader.hpp"

using namespace bench;

namespace {

constexpr std::uint32_t gang_size = 64;

void measure_rate(const char* bench, std::uint32_t agents, std::uint32_t tasks,
                  const TaskSettings& settings, double target) {
  JobLeader leader(agents);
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
  JobLeader other(agents);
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
  JobLeader leader(agents);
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
