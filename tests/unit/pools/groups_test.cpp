// Tests that a co-location group gets one machine for all its members.
#include "tests/unit/pools/fixture.hpp"

namespace cluster::pools {
namespace {

JobSpec in_group(JobSpec job, const std::string& group = "shop") {
  job.stages[0].settings.colocate = group;
  return job;
}

}  // namespace

TEST_CASE_METHOD(PoolFixture, "a group gets a machine for all members", "[pools][colocate]") {
  pool.spec.types[0].price = 0.1;
  set_pool(pool);
  JobSpec db = in_group(service("db", 1, "cpus:1"));
  const JobSpec web = in_group(service("web", 3, "cpus:2"));
  ServiceSettings settings;
  SECTION("from zero") {}
  SECTION("an agent has room for a part") { add_agent("own", "cpus:4;mem:100"); }
  SECTION("a member waits for another") { settings.depends_on = {"db"}; }
  SECTION("a member is deployed later") { db.stages[0].settings.colocate_resources = "cpus:7"; }
  deploy(db);
  if (!db.stages[0].settings.colocate_resources.empty()) run(minutes(3));
  deploy(web, settings);

  run(minutes(20));

  CHECK(types() == Types{"large"});
  CHECK(created == 1);
  CHECK(state().open_tasks() == 4);
}

TEST_CASE_METHOD(PoolFixture, "a group with ports needs no host network", "[pools][colocate]") {
  JobSpec db = in_group(service("db", 1, "cpus:1"));
  db.stages[0].settings.network.mode = NetworkMode::cluster;
  db.stages[0].settings.network.ports.emplace_back().name = "sql";

  deploy(db);
  run(minutes(1));

  CHECK(created > 0);
}

TEST_CASE_METHOD(PoolFixture, "others leave a group's room free for a while", "[pools][colocate]") {
  JobSpec db = in_group(service("db", 1, "cpus:1"));
  db.stages[0].settings.colocate_resources = "cpus:7";
  deploy(db);
  run(minutes(1));
  deploy(service("other", 1, "cpus:2"));
  run(minutes(10));
  CHECK(types() == Types{"large", "small"});

  run(minutes(10));

  CHECK(types() == Types{"large"});
  CHECK(created == 2);
}

TEST_CASE_METHOD(PoolFixture, "groups do not count on the same room", "[pools][colocate]") {
  for (const std::string name : {"a", "b", "c"}) {
    deploy(in_group(service(name, 1, "cpus:1"), name));
    deploy(in_group(service(name + "-web", 2, "cpus:2"), name), {.depends_on = {name}});
  }
  deploy(service("other", 9, "cpus:1"));
  run(minutes(3));
  CHECK(types() == Types{"large", "large", "large"});
  CHECK(state().open_tasks() == 18);
}

TEST_CASE_METHOD(PoolFixture, "the batches of a group take turns", "[pools][colocate]") {
  deploy(in_group(service("db", 1, "cpus:2")));
  submit(in_group(batch("import", 100, "cpus:2")));
  submit(in_group(batch("report", 100, "cpus:1")));
  run(minutes(3));
  CHECK(types() == Types{"medium"});
  CHECK(tasks_of("db").size() == 1);
}

TEST_CASE_METHOD(PoolFixture, "a group's machine suits the rules of all", "[pools][colocate]") {
  pool.spec.types[1].attributes["disk"] = "ssd";
  set_pool(pool);
  add_agent("own", "cpus:8;mem:100");
  JobSpec web = in_group(service("web", 1, "cpus:1"));
  web.stages[0].settings.placement = {
      {.attribute = "disk", .rule = PlacementOperator::is, .value = "ssd"}};
  deploy(in_group(service("db", 1, "cpus:1")));
  deploy(web);
  run(minutes(3));
  CHECK(types() == Types{"medium"});
  CHECK(state().open_tasks() == 2);
}

TEST_CASE_METHOD(PoolFixture, "a group that fits no type buys nothing", "[pools][colocate]") {
  deploy(in_group(service("web", 9, "cpus:1")));
  run(minutes(2));
  CHECK(created == 0);
  CHECK_THAT(simulation().scheduler().pending(now()).rows.at(0).why,
             Contains("group shop needs cpus:9 on one agent"));
}

TEST_CASE_METHOD(PoolFixture, "a group may preempt although a pool exists", "[pools][colocate]") {
  sold_out = {"small", "medium", "large"};
  add_agent("a", "cpus:1;mem:100");
  add_agent("b", "cpus:3;mem:100");
  submit(batch("work", 1, "cpus:3"));
  run(tick);
  JobSpec web = in_group(service("web", 3, "cpus:1"));
  web.stages[0].settings.task_class = TaskClass::production;
  deploy(web);
  run(minutes(1));
  CHECK(tasks_of("web").size() == 3);
}

TEST_CASE_METHOD(PoolFixture, "a group of services preempts several best-effort tasks",
                 "[pools][colocate][reclaim]") {
  sold_out = {"small", "medium", "large"};
  add_agent("a", "cpus:3;mem:100");
  JobSpec work = batch("work", 3, "cpus:1");
  work.stages[0].settings.task_class = TaskClass::best_effort;
  submit(work);
  run(tick);
  JobSpec web = in_group(service("web", 3, "cpus:1"));
  web.stages[0].settings.task_class = GENERATE(TaskClass::standard, TaskClass::production);
  deploy(web);
  run(minutes(1));
  CHECK(tasks_of("web").size() == 3);
}

TEST_CASE_METHOD(PoolFixture, "a group neither buys nor holds room beyond its quota",
                 "[pools][colocate]") {
  simulation().apply(SetQuota{"team", {}, {{"cpus", Scalar::whole(2)}}});
  JobSpec db = in_group(service("db", 1, "cpus:1"));
  db.stages[0].settings.role = "team";
  db.stages[0].settings.colocate_resources = "cpus:8";
  deploy(db);
  run(minutes(1));
  add_agent("own", "cpus:8;mem:100");
  run(minutes(1));
  submit(batch("other", 1, "cpus:7"));
  run(minutes(1));
  CHECK(created == 0);
  CHECK(state().open_tasks() == 2);
}

TEST_CASE_METHOD(PoolFixture, "a higher priority may take a group's room", "[pools][colocate]") {
  JobSpec db = in_group(service("db", 1, "cpus:1"));
  db.stages[0].settings.colocate_resources = "cpus:8";
  deploy(db);
  run(minutes(1));
  JobSpec urgent = batch("urgent", 1, "cpus:7");
  urgent.stages[0].settings.task_class = TaskClass::production;
  submit(urgent);
  run(tick);
  CHECK(tasks_of("urgent").size() == 1);
}

TEST_CASE_METHOD(PoolFixture, "a group does not wait for a pool that cannot help",
                 "[pools][colocate]") {
  SECTION("paused") { pool.state = PoolState::paused; }
  SECTION("too small") { pool.spec.types.resize(1); }
  set_pool(pool);
  add_agent("own", "cpus:2;mem:100");
  deploy(in_group(service("web", 3, "cpus:1")));
  run(minutes(1));
  CHECK(tasks_of("web").size() == 2);
}

TEST_CASE("without pools a group prefers room for all but does not wait", "[pools][colocate]") {
  for (const std::uint32_t instances : {3u, 4u}) {
    sim::PoolWorld world;
    world.add_agent("a", "cpus:8;mem:100");
    world.add_agent("b", "cpus:4;mem:300");
    world.deploy(in_group(service("web", instances, "cpus:1;mem:100")));
    world.run(minutes(1));
    CHECK(world.tasks_of("web").size() == (instances == 3 ? 3 : 1));
  }
}

TEST_CASE_METHOD(PoolFixture, "an idle group keeps no machine", "[pools][colocate]") {
  submit(in_group(batch("first", 1, "cpus:1")));
  submit(batch("long", 1, "cpus:1"));
  run(minutes(1));
  finish("first");
  add_agent("own", "cpus:1;mem:100");
  run(minutes(2));
  REQUIRE_THAT(report(), Contains("cordoned"));

  submit(in_group(batch("second", 1, "cpus:1")));
  run(tick);
  CHECK(tasks_of("second").size() == 1);
  finish("second");
  finish("long");
  run(minutes(3));

  CHECK(cloud.empty());
  CHECK(created == 1);
}

TEST_CASE_METHOD(PoolFixture, "a drain moves a group to one machine of its present size",
                 "[pools][colocate]") {
  deploy(in_group(service("db", 1, "cpus:1")));
  deploy(in_group(service("web", 1, "cpus:1")));
  run(minutes(2));
  scale("web", 5);
  run(minutes(2));
  CHECK(types() == Types{"small"});
  CHECK_THAT(report(), Contains("group shop lacks room here"));

  pool.drained = {"pool_type=small"};
  set_pool(pool);
  run(minutes(5));

  INFO(report());
  CHECK(types() == Types{"large"});
  CHECK(created == 2);
  CHECK(state().open_tasks() == 6);
}

}  // namespace cluster::pools
