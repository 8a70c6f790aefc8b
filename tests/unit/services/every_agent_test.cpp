// Services that run on every agent, and the labels by which they select agents.
#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

// Lets the engine settle, and returns the number of tasks on a0 to a4.
std::string tasks_by_agent(ServiceWorld& world) {
  world.run(50);
  std::string counts;
  for (int i = 0; i < 5; ++i) counts += std::to_string(world.on("a" + std::to_string(i)));
  return counts;
}

TEST_CASE("a service on every agent follows the agents that join and leave", "[every_agent]") {
  ServiceWorld world;
  const std::uint32_t healthy_min = GENERATE(0U, 75U, 100U);
  const ServiceSettings settings{.deployment = {.healthy_min = healthy_min, .extra_max = 0},
                                 .every_agent = true};
  REQUIRE(world.deploy(world.job("logs", "one", 9), settings).empty());
  CHECK(tasks_by_agent(world) == "11110");

  world.add_agent("a4");
  CHECK(tasks_by_agent(world) == "11111");
  world.drain("a1");
  world.lead();
  CHECK(tasks_by_agent(world) == "10111");
  world.apply(LoseAgent{.agent = AgentId("a2")});
  world.apply(SetService{AgentId("a3"), AgentRecord::Service::deactivated, world.wall});
  CHECK(tasks_by_agent(world) == "10011");
  CHECK(world.service("logs").instances == 3);

  REQUIRE(world.deploy(world.job("logs", "two", 1), settings).empty());
  CHECK(tasks_by_agent(world) == "10001");
  CHECK(world.deployment("logs") == DeploymentState::succeeded);
  CHECK_THAT(world.change("logs", wire::ServiceAction::scale, 7), Catch::Contains("every_agent"));
}

TEST_CASE("labels select agents, override attributes and outlast a registration", "[every_agent]") {
  ServiceWorld world;
  JobSpec job = world.job("logs", "one", 1);
  job.stages.front().settings.placement = {{.attribute = "disk", .value = "ssd"}};
  REQUIRE(world.deploy(job, {.every_agent = true}).empty());
  CHECK(tasks_by_agent(world) == "00000");

  for (const char* agent : {"a0", "a2"})
    world.apply(LabelAgent{AgentId(agent), {.labels = {{"disk", "ssd"}}}});
  world.add_agent("a2", {{"disk", "hdd"}});
  CHECK(tasks_by_agent(world) == "10100");

  world.apply(LabelAgent{AgentId("a0"), {.remove = {"disk"}}});
  world.add_agent("a4", {{"disk", "ssd"}});
  CHECK(tasks_by_agent(world) == "00101");
}

}  // namespace
}  // namespace cluster::services
