// Tests the start of a leader that needs several turns for it.
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {

TEST_CASE("a new leader counts many tasks in turns, and allocates only afterwards", "[master]") {
  World world;
  world.framework();
  const FrameworkId owner("f");
  const std::string total = "cpus:101;mem:10000";
  for (int agent = 10; agent < 70; ++agent) {
    const AgentId id("n" + std::to_string(agent));
    world.agent(id.value(), total);
    for (int task = 1; task <= 100; ++task) {
      world.apply(LaunchTask{{.key = {owner, TaskId(id.value() + "." + std::to_string(task))},
                              .agent = id,
                              .resources = resources("cpus:1;mem:" + std::to_string(task))}});
    }
  }
  REQUIRE(world.state.open_tasks() == 6000);

  world.lead();
  const SessionId scheduler = world.framework();
  world.agent("n10", total);
  world.agent("n69", total);
  world.apply(EndTask{.key = {owner, TaskId("n69.1")},
                      .status = World::status("n69.1", TaskState::finished, 1)});
  world.apply(LoseAgent{.agent = AgentId("n68"), .reason = "test", .at = world.at.wall});
  CHECK(world.core->allocator().allocated(owner).cpus() == Scalar::whole(5000));
  CHECK(world.heard<wire::Offers>(scheduler).empty());

  std::map<std::string, Scalar> offered;
  for (const wire::Offer& offer : world.offers(scheduler))
    offered[offer.agent.value()] = offer.resources.cpus();
  CHECK(offered == decltype(offered){{"n10", Scalar::whole(1)}, {"n69", Scalar::whole(2)}});
  CHECK(world.core->allocator().allocated(owner).cpus() == Scalar::whole(5902));
}

}  // namespace cluster::master::test
