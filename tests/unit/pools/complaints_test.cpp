// Each test answers a frequent complaint about other autoscalers.
#include "tests/unit/pools/fixture.hpp"

namespace cluster::pools {

TEST_CASE_METHOD(PoolFixture, "complaint: machines are replaced without end", "[pools]") {
  deploy(service("web", 8, "cpus:1"));
  run(minutes(2));
  pool.spec.types.push_back({.name = "other", .resources = "cpus:8;mem:8000", .price = 3});
  set_pool(pool);

  // Neither a small saving nor short dips of the demand replace the machine.
  for (int i = 0; i < 10; ++i) {
    scale("web", 2);
    run(seconds(30));
    scale("web", 8);
    run(minutes(2));
  }

  CHECK(types() == Types{"large"});
  CHECK(created == 1);
}

TEST_CASE_METHOD(PoolFixture, "complaint: forgotten machines cost money", "[pools]") {
  never_joining = {"small"};
  submit(batch("work", 1, "cpus:1"));
  run(minutes(1));
  REQUIRE(types() == Types{"small"});

  elect_leader();
  run(minutes(5));

  CHECK(types() == Types{"medium"});
  CHECK(tasks_of("work").size() == 1);
  CHECK(created == 2);
}

TEST_CASE_METHOD(PoolFixture, "complaint: the new machine is too small again and again",
                 "[pools]") {
  std::size_t mistakes = 0;
  SECTION("the type has less than the pool says") {
    real_resources["small"] = "cpus:2;mem:1800";
    mistakes = 1;
  }
  SECTION("a service runs on every agent") {
    deploy(service("logs", 1, "mem:200"), {.every_agent = true});
  }
  for (const char* name : {"first", "second"}) {
    submit(batch(name, 1, "cpus:1;mem:1900"));
    run(minutes(4));
    CHECK(types() == Types{"medium"});
    CHECK(tasks_of(name).size() == 1);
    finish(name);
    run(minutes(2));
    CHECK(cloud.empty());
    elect_leader();
  }
  CHECK(created == 2 + mistakes);
}

TEST_CASE_METHOD(PoolFixture, "complaint: no growth from zero", "[pools]") {
  set_pool({.spec = {.name = "gpu",
                     .provider = "cloud",
                     .types = {{.name = "g", .resources = "cpus:8;mem:8000;gpus:1", .price = 9}},
                     .attributes = {{"model", "a100"}}}});
  JobSpec job = batch("train", 2, "cpus:1;gpus:1");
  job.stages[0].settings.placement = {
      {.attribute = "model", .rule = PlacementOperator::is, .value = "a100"}};
  submit(job);

  run(minutes(1));

  CHECK(types() == Types{"g", "g"});
  CHECK(tasks_of("train").size() == 2);
  CHECK_THAT(report(), Contains("for 1 task of train"));
}

TEST_CASE_METHOD(PoolFixture, "complaint: no alternative when a type is sold out", "[pools]") {
  set_pool({.spec = {.name = "spare",
                     .provider = "cloud",
                     .types = {{.name = "dear", .resources = "cpus:2;mem:2000", .price = 9}}}});
  sold_out = {"small", "medium", "large"};
  run(tick);
  submit(batch("work", 1, "cpus:1"));

  run(tick);

  CHECK(types() == Types{"dear"});
  CHECK(status().types["small"].problem == "sold out");
}

TEST_CASE_METHOD(PoolFixture, "complaint: nothing shrinks and nobody knows why", "[pools]") {
  submit(batch("work", 1, "cpus:2"));
  deploy(service("web", 1, "cpus:2"));
  deploy(database(1));
  pool.spec.types.resize(1);
  pool.spec.machines_min = 4;
  set_pool(pool);
  run(minutes(3));
  CHECK_THAT(report(), Contains("the pool is at machines_min"));

  pool.spec.machines_min = 0;
  set_pool(pool);
  scale("db", 0);
  deploy(service("cache", 1, "cpus:1"));
  run(minutes(5));

  CHECK(cloud.size() == 3);
  CHECK_THAT(report(), Contains("it runs work") && Contains("fit on no other or cheaper machine") &&
                           Contains("it has the only copy of volume db.0.data"));
}

TEST_CASE_METHOD(PoolFixture, "complaint: shrinking interrupts work", "[pools]") {
  deploy(service("web", 7, "cpus:1"));
  submit(batch("work", 1, "cpus:1"));
  run(minutes(2));
  REQUIRE(types() == Types{"large"});
  const TaskKey task = tasks_of("work").at(0).key;
  scale("web", 2);
  require_instances("web", 2);
  Types expected{"small"};
  SECTION("a cheaper machine replaces it") {}
  SECTION("another agent has room") {
    add_agent("own", "cpus:4;mem:4000");
    expected = {};
  }

  run(minutes(20));
  CHECK(tasks_of("work").at(0).key == task);
  finish("work");
  run(minutes(4));

  INFO(report());
  CHECK(types() == expected);
}

TEST_CASE_METHOD(PoolFixture, "complaint: one stuck action blocks all", "[pools]") {
  hanging = {"large"};
  submit(batch("stuck", 1, "cpus:8"));
  run(minutes(1));

  submit(batch("work", 1, "cpus:2"));
  run(minutes(1));
  CHECK(tasks_of("work").size() == 1);
  finish("work");
  run(minutes(2));

  CHECK(deleted == 1);
  CHECK_THAT(report(), Contains("large requested"));
}

TEST_CASE_METHOD(PoolFixture, "complaint: a lost link deletes workloads", "[pools]") {
  deploy(database(1));
  run(minutes(2));

  disconnect("i-1");
  failure = Errc::unreachable;
  run(minutes(10));
  CHECK_THAT(status().problem, Contains("the cloud is down"));
  failure.reset();
  run(minutes(20));
  CHECK_THAT(report(), Contains("may return"));
  reconnect("i-1");
  run(minutes(1));

  CHECK(created == 1);
  CHECK(tasks_of("db").at(0).agent == AgentId("i-1"));
}

TEST_CASE_METHOD(PoolFixture, "complaint: shared settings land in the wrong region", "[pools]") {
  // One name begins with the other, and the types have the same names.
  for (const std::string name : {"eu", "eu-north"}) {
    pool.spec.name = name;
    pool.spec.settings = pool.spec.attributes = {{"region", name}};
    set_pool(pool);
    JobSpec job = batch(name, 1, "cpus:1");
    job.stages[0].settings.placement = {
        {.attribute = "region", .rule = PlacementOperator::is, .value = name}};
    submit(job);
  }
  run(minutes(1));
  for (const std::string name : {"eu", "eu-north"})
    CHECK(cloud.at(tasks_of(name).at(0).agent.value()).request.settings.at("region") == name);

  pool.state = PoolState::removing;
  set_pool(pool);
  run(minutes(3));

  CHECK(cloud.size() == 1);
  CHECK(tasks_of("eu").size() == 1);
  CHECK(tasks_of("eu-north").empty());
}

}  // namespace cluster::pools
