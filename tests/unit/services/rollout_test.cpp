#include "master/service_rules/rollout.hpp"

#include <algorithm>

#include "tests/catch.hpp"

namespace cluster::services {
namespace {

struct Row {
  const char* what;
  DeploymentSettings settings;
  RolloutCounts counts;
  RolloutStep step;
};

DeploymentSettings limits(std::uint32_t healthy_min, std::uint32_t extra_max) {
  return {.healthy_min = healthy_min, .extra_max = extra_max};
}

TEST_CASE("instances are replaced within the service's limits") {
  const Row rows[] = {
      {"all old instances stay until new ones are ready",
       limits(100, 100),
       {.wanted = 4, .missing = 4, .leaving = 4, .leaving_ready = 4, .running = 4},
       {.start = 4}},
      {"one old instance goes for each new one",
       limits(100, 100),
       {.wanted = 4, .staying_ready = 1, .leaving = 4, .leaving_ready = 4, .running = 8},
       {.stop = 1, .stop_ready_max = 1}},
      {"half of the old instances make room first",
       limits(50, 0),
       {.wanted = 4, .missing = 4, .leaving = 4, .leaving_ready = 4, .running = 4},
       {.stop = 2, .stop_ready_max = 2}},
      {"instances that are being stopped still take room",
       limits(50, 0),
       {.wanted = 4, .missing = 4, .leaving = 2, .leaving_ready = 2, .running = 4},
       {}},
      {"then new ones start",
       limits(50, 0),
       {.wanted = 4, .missing = 4, .leaving = 2, .leaving_ready = 2, .running = 2},
       {.start = 2}},
      {"nothing could change, so one more may run",
       limits(100, 0),
       {.wanted = 4, .missing = 4, .leaving = 4, .leaving_ready = 4, .running = 4},
       {.start = 1}},
      {"an old instance that is not ready may go although too few are ready",
       limits(100, 0),
       {.wanted = 3, .staying_ready = 1, .leaving = 3, .leaving_ready = 1, .running = 4},
       {.stop = 1, .stop_ready_max = 0}},
      {"the first version of a service",
       limits(100, 100),
       {.wanted = 5, .missing = 5},
       {.start = 5}},
      {"a service without instances",
       limits(100, 100),
       {.leaving = 2, .leaving_ready = 2, .running = 2},
       {.stop = 2, .stop_ready_max = 2}},
  };
  for (const Row& row : rows) {
    INFO(row.what);
    const RolloutStep step = next_step(row.counts, row.settings);
    CHECK(step.start == row.step.start);
    CHECK(step.stop == row.step.stop);
    CHECK(step.stop_ready_max == row.step.stop_ready_max);
  }
}

// Marathon's `computeRestartStrategy`, for old instances that are all healthy.
RolloutStep marathon_step(std::uint32_t wanted, std::uint32_t old,
                          const DeploymentSettings& limit) {
  const std::uint32_t healthy_min = (wanted * limit.healthy_min + 99) / 100;
  std::uint32_t capacity = wanted * (100 + limit.extra_max) / 100;
  std::uint32_t stop = old > healthy_min ? old - healthy_min : 0;
  if (healthy_min == capacity && capacity <= old) ++capacity;
  if (wanted < old) stop = std::max(old - wanted, stop);
  return {.start = std::min(wanted, capacity > old ? capacity - old : 0), .stop = stop};
}

TEST_CASE("a deployment begins with the numbers of Marathon") {
  for (std::uint32_t wanted = 1; wanted <= 12; ++wanted) {
    for (std::uint32_t old = 1; old <= 15; ++old) {
      for (std::uint32_t healthy_min : {0, 30, 50, 75, 100}) {
        for (std::uint32_t extra_max : {0, 10, 50, 100}) {
          const DeploymentSettings settings = limits(healthy_min, extra_max);
          const RolloutStep step = next_step({.wanted = wanted,
                                              .missing = wanted,
                                              .leaving = old,
                                              .leaving_ready = old,
                                              .running = old},
                                             settings);
          const RolloutStep theirs = marathon_step(wanted, old, settings);
          INFO("wanted " << wanted << ", old " << old << ", healthy_min " << healthy_min
                         << ", extra_max " << extra_max);
          // With fewer old instances than the minimum, Marathon may start none for ever.
          CHECK(step.start >= theirs.start);
          CHECK((step.start == theirs.start || old < wanted));
          CHECK(step.stop == theirs.stop);
          CHECK(step.stop_ready_max == theirs.stop);
        }
      }
    }
  }
}

TEST_CASE("a batch has a number or a percentage of the instances") {
  const DeploymentSettings settings{.batches = {"1", "25%", "50"}};
  CHECK(last_batch(settings) == 3);
  CHECK(limit_of_batch(settings, 0, 10) == 1);
  CHECK(limit_of_batch(settings, 1, 10) == 3);
  CHECK(limit_of_batch(settings, 2, 10) == 10);
  CHECK(limit_of_batch(settings, 3, 10) == 10);
}

}  // namespace
}  // namespace cluster::services
