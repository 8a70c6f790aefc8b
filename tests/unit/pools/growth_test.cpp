// Tests which machines the pools add.
#include <map>

#include "tests/unit/pools/fixture.hpp"

namespace cluster::pools {

TEST_CASE("a pool adds the cheapest machines on which the tasks fit", "[pools]") {
  const std::map<std::uint32_t, Types> cheapest{{1, {"small"}},
                                                {3, {"medium"}},
                                                {6, {"small", "medium"}},
                                                {7, {"large"}},
                                                {17, {"large", "large", "small"}}};
  for (const auto& [tasks, expected] : cheapest) {
    PoolFixture world;
    world.submit(batch("work", tasks, "cpus:1"));
    world.run(minutes(1));
    CHECK(world.types() == expected);
    CHECK(world.tasks_of("work").size() == tasks);
  }
}

TEST_CASE_METHOD(PoolFixture, "a large purchase is as exact as a small one", "[pools]") {
  pool.spec.machines_max = 100;
  set_pool(pool);
  submit(batch("work", 30, "cpus:4"));
  deploy(service("web", 30, "cpus:4"));
  run(minutes(1));
  CHECK(created == 30);
  CHECK(state().open_tasks() == 60);
}

TEST_CASE_METHOD(PoolFixture, "small tasks do not take the room of a large one", "[pools]") {
  for (int i = 0; i < 16; ++i) submit(batch("a" + std::to_string(i), 1, "cpus:1"));
  submit(batch("z", 1, "cpus:8"));
  run(minutes(2));
  CHECK(created == 3);
  CHECK(state().open_tasks() == 17);
}

TEST_CASE_METHOD(PoolFixture, "only tasks that lack room buy machines", "[pools]") {
  JobSpec job = batch("work", 50, "cpus:1");
  TaskSettings& settings = job.stages[0].settings;
  Types expected{"small"};
  SECTION("a quota allows two") {
    settings.role = "team/a";
    simulation().apply(SetQuota{"team", {}, {{"cpus", Scalar::whole(2)}}});
  }
  SECTION("two may run at once") { settings.running_max = 2; }
  SECTION("a secret is missing") {
    settings.secrets = {{.name = "key", .variable = "KEY"}};
    expected = {};
  }
  SECTION("the first machine lacks a feature") {
    pool.spec.types.resize(1);
    set_pool(pool);
    job.stages[0].instances = 1;
    settings.image = "debian";
    expected = {};
  }
  submit(job);
  run(minutes(5));
  CHECK(types() == expected);
  CHECK(created <= 1);
}

TEST_CASE_METHOD(PoolFixture, "a gang gets all its machines or none", "[pools]") {
  add_agent("own", "cpus:6;mem:100");
  JobSpec huge = batch("huge", 11, "cpus:8");
  JobSpec gang = batch("gang", 8, "cpus:2");
  huge.stages[0].settings.gang = gang.stages[0].settings.gang = true;
  submit(huge);
  run(minutes(1));
  CHECK(created == 0);
  CHECK(status().is_full);

  submit(gang);
  run(minutes(1));

  CHECK(types() == Types{"large", "small"});
  CHECK(tasks_of("gang").size() == 8);
}

TEST_CASE_METHOD(PoolFixture, "new machines satisfy placement rules", "[pools]") {
  pool.spec.attributes["zone"] = "a";
  pool.spec.types.push_back(
      {.name = "b", .resources = "cpus:2;mem:2000", .price = 1.5, .attributes = {{"zone", "b"}}});
  set_pool(pool);
  JobSpec job = service("web", 4, "cpus:0.5");
  PlacementRule& rule = job.stages[0].settings.placement.emplace_back();
  Types expected;
  SECTION("unique") {
    rule = {.attribute = "hostname", .rule = PlacementOperator::unique};
    expected = {"small", "small", "small", "small"};
  }
  SECTION("spread") {
    rule = {.attribute = "zone", .rule = PlacementOperator::spread};
    job.stages[0].resources.set("cpus", Scalar::whole(1));
    expected = {"small", "b"};
  }
  SECTION("apart") {
    rule = {.attribute = "hostname", .rule = PlacementOperator::apart, .value = "other"};
    deploy(service("other", 1, "mem:10"));
    expected = {"small", "small"};
  }
  deploy(job);
  run(minutes(8));
  INFO(report());
  CHECK(types() == expected);
  CHECK(created == expected.size());
  CHECK(tasks_of("web").size() == 4);
}

TEST_CASE_METHOD(PoolFixture, "a pool uses large machines to stay within its maximum", "[pools]") {
  pool.spec.machines_max = 2;
  pool.spec.types[0].price = 0.1;
  set_pool(pool);
  submit(batch("work", 30, "cpus:1"));
  run(minutes(2));
  CHECK(types() == Types{"large", "large"});
  CHECK(status().is_full);

  pool.spec.machines_max = 1;
  set_pool(pool);
  run(minutes(1));
  finish("work");
  run(minutes(1));
  CHECK(types() == Types{"large"});
}

TEST_CASE_METHOD(PoolFixture, "several machines are merged into a cheaper one", "[pools]") {
  for (const char* name : {"a", "b", "c", "d"}) {
    deploy(service(name, 1, "cpus:2"));
    run(minutes(1));
  }
  require_instances("a", 1);
  run(minutes(4));
  CHECK(types() == Types{"large"});
}

TEST_CASE_METHOD(PoolFixture, "a writable host path keeps its machine", "[pools]") {
  const bool read_only = GENERATE(false, true);
  for (const char* name : {"a", "b", "c", "d"}) {
    JobSpec job = service(name, 1, "cpus:2");
    job.stages.front().settings.volumes = {
        {.source = "/media", .target = "/media", .read_only = read_only}};
    deploy(job);
    run(minutes(1));
  }
  run(minutes(4));
  CHECK(cloud.size() == (read_only ? 1u : 4u));
  if (!read_only) CHECK_THAT(report(), Contains("may write to a host path"));
}

TEST_CASE_METHOD(PoolFixture, "a cordoned machine returns before another is bought", "[pools]") {
  submit(batch("long", 1, "cpus:1"));
  run(minutes(1));
  add_agent("own", "cpus:1;mem:100");
  run(minutes(2));
  CHECK_THAT(report(), Contains("cordoned"));

  submit(batch("more", 2, "cpus:1"));
  run(tick);

  CHECK(tasks_of("more").size() == 2);
  CHECK(created == 1);
}

TEST_CASE_METHOD(PoolFixture, "work that fits on reclaimed capacity buys no machine",
                 "[pools][reclaim]") {
  add_agent("own", "cpus:4;mem:4000");
  deploy(service("web", 1, "cpus:4"));
  run(minutes(1));
  const Resources all = Resources::parse("cpus:4").value();
  live.utilization[AgentId("own")].report = wire::LoadReport{.reserved = all, .idle = all};
  const std::uint32_t tasks = GENERATE(4u, 6u);
  JobSpec job = batch("work", tasks, "cpus:1");
  job.stages[0].settings.task_class = TaskClass::best_effort;
  submit(job);
  run(minutes(1));
  CHECK(types() == (tasks == 4 ? Types() : Types{"small"}));
}

}  // namespace cluster::pools
