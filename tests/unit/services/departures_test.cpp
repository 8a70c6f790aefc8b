// Tests which instances go when a service needs fewer of them.
#include "master/controllers/services/departures.hpp"

#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using Health = Instance::Health;
using Indexes = std::vector<std::uint32_t>;

// Eight instances on a0 to a3, two on each: the nth runs on agent n % 4.
struct EightInstances : ServiceWorld {
  explicit EightInstances(std::vector<PlacementRule> rules = {}) {
    JobSpec spec = job("web", "one", 8);
    spec.stages.front().settings.placement = std::move(rules);
    REQUIRE(deploy(spec).empty());
    run(20);
    REQUIRE(ready("web") == 8);
  }

  // Returns the instances that go. `health` has those that are not ready.
  Indexes stopped(std::uint32_t count, const std::map<std::uint32_t, Health>& health = {}) const {
    const JobRecord& record = *state.find(JobId("web.1"));
    const Instances known = instances_of(state, record, [&](const TaskRecord& task, Instance& one) {
      const auto found = health.find(task.job->index);
      one.health = found == health.end() ? Health::ready : found->second;
    });
    const SetInstances command =
        stop(state, known, {.count = count, .ready_max = count, .surplus = count}, wall);
    Indexes indexes;
    for (const SetInstances::Range& range : command.ranges) {
      CHECK_FALSE(range.is_wanted);
      for (std::uint32_t i = 0; i < range.count; ++i) indexes.push_back(range.first + i);
    }
    return indexes;
  }
  std::set<AgentId> agents_of(const Indexes& indexes) const {
    std::set<AgentId> agents;
    for (std::uint32_t index : indexes) {
      const JobTask& task = state.find(JobId("web.1"))->tasks.front()[index];
      agents.insert(state.find(TaskKey{jobs_framework(), task.task})->agent);
    }
    return agents;
  }
};

TEST_CASE("instances that are not ready go first, then those on draining agents") {
  EightInstances world;
  CHECK(world.stopped(1, {{3, Health::down}}) == Indexes{3});
  CHECK(world.stopped(2, {{3, Health::doubtful}, {5, Health::down}}) == Indexes{3, 5});

  world.drain("a1");
  const Indexes on_draining = world.stopped(2);
  CHECK(world.agents_of(on_draining) == std::set{AgentId("a1")});
  const Indexes three = world.stopped(3, {{0, Health::down}});
  CHECK(three.front() == 0);
  CHECK(world.agents_of(three).size() == 2);
}

TEST_CASE("each machine loses one instance before any loses two") {
  EightInstances world;
  CHECK(world.agents_of(world.stopped(4)).size() == 4);
}

TEST_CASE("instances on agents that a service does not prefer go first") {
  EightInstances world(
      {{"agent", PlacementOperator::unlike, "a2", 5}, {"agent", PlacementOperator::spread, ""}});
  CHECK(world.agents_of(world.stopped(1)) == std::set{AgentId("a2")});
  // The rule that is no preference still holds for the others.
  CHECK(world.agents_of(world.stopped(4)).size() == 4);
}

}  // namespace
}  // namespace cluster::services
