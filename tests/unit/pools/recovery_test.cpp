// Tests dead machines, spot machines, and files that no drain moves.
#include <memory>

#include "api/model/evacuation.hpp"
#include "api/model/volume_backups.hpp"
#include "tests/unit/pools/fixture.hpp"

namespace cluster::pools {
namespace {

struct OneMachinePool : PoolFixture {
  OneMachinePool() {
    pool.spec.machines_max = 1;
    pool.spec.types.resize(1);
    keep(1);
  }
  void keep(std::uint32_t count) {
    pool.spec.machines_min = count;
    set_pool(pool);
    run(minutes(1));
  }
};

struct SpotPool : PoolFixture {
  SpotPool() {
    pool.spec.types[0].settings["spot"] = "true";
    set_pool(pool);
  }
};

}  // namespace

TEST_CASE_METHOD(OneMachinePool, "a dead machine is replaced at once and deleted later",
                 "[pools]") {
  SECTION("its agent is unreachable") { disconnect("i-1"); }
  SECTION("it is stopped") {
    live.agents.clear();
    cloud.at("i-1").is_stopped = true;
  }
  run(seconds(30));
  CHECK(cloud.size() == 2);

  run(pool.spec.join_timeout + minutes(1));
  CHECK(!cloud.contains("i-1"));
  CHECK(created == 2);
}

TEST_CASE_METHOD(OneMachinePool, "machines that keep dying at most double the pool", "[pools]") {
  for (const char* agent : {"i-1", "i-2"}) {
    disconnect(agent);
    run(minutes(1));
  }
  CHECK(created == 2);
}

TEST_CASE_METHOD(OneMachinePool, "a silent agent is not dead before the masters say so",
                 "[pools]") {
  live.agents.clear();
  run(minutes(10));
  CHECK(created == 1);
  CHECK(deleted == 0);
}

TEST_CASE_METHOD(OneMachinePool, "a dead machine with data is replaced but kept", "[pools]") {
  SECTION("a volume") { deploy(database(1)); }
  SECTION("a backup") {
    VolumeBackupHistory history;
    history.volume = "db.0.data";
    history.backups.emplace_back().holder = "i-1";
    simulation().apply(
        documents::volume_backups.write(key_of_backups(history.volume) + "x", history, 0));
  }
  SECTION("a replaced copy") {
    live.volumes[AgentId("i-1")] =
        std::make_shared<const VolumeReport>(VolumeReport{.others = {"db.0.data.replaced-1"}});
  }
  run(minutes(1));
  disconnect("i-1");
  elect_leader();
  run(minutes(10));

  CHECK(cloud.size() == 2);
  CHECK_THAT(report(), Contains("db.0.data") && Contains("remove-machine --force p p-"));
}

TEST_CASE_METHOD(OneMachinePool, "a host path keeps its machine after its task has ended",
                 "[pools]") {
  JobSpec job = batch("work", 1, "cpus:1");
  job.stages[0].settings.volumes = {{.source = "/media", .target = "/media"}};
  submit(job);
  simulation().run_for(seconds(1), true);  // No step of the pool sees the task running.
  finish("work");
  pool.state = GENERATE(PoolState::active, PoolState::removing);
  keep(0);
  run(minutes(5));
  CHECK(deleted == 0);
  CHECK_THAT(report(), Contains("the writable host path /media"));

  pool.spec.keep_host_paths = false;
  keep(0);
  run(minutes(2));
  CHECK(deleted == 1);
}

TEST_CASE_METHOD(OneMachinePool, "the only type is bought again right after each notice",
                 "[pools]") {
  for (std::size_t i = 1; i <= 4; ++i) {
    cloud.at("i-" + std::to_string(i)).reclaimed_at = now() + minutes(2);
    run(seconds(30));
    REQUIRE(created == i + 1);
    run(minutes(1));
    CHECK(machines().at(0).price == 1);
  }
}

TEST_CASE_METHOD(PoolFixture, "a machine that ends at its launch has the provider's reason",
                 "[pools]") {
  never_joining = {"small"};
  submit(batch("work", 1, "cpus:1"));
  run(2 * tick);
  cloud.at("i-1").end_reason = "Client.VolumeLimitExceeded: " + std::string(900, 'x');
  run(2 * tick);
  CHECK_THAT(status().types.at("small").problem,
             Contains("ended before it joined (Client.VolumeLimitExceeded"));
}

TEST_CASE_METHOD(SpotPool, "a volume stays off spot machines unless its job asks for them",
                 "[pools]") {
  deploy(service("web", 1, "cpus:1"));
  run(minutes(1));
  REQUIRE(types() == Types{"small"});
  JobSpec job = database(1);
  job.stages[0].settings.colocate = GENERATE("", "group");
  job.stages[0].settings.ordered = job.stages[0].settings.colocate.empty();
  const bool asks = GENERATE(false, true);
  if (asks)
    job.stages[0].settings.placement = {{.attribute = "pool_spot", .value = "true", .weight = 1}};

  deploy(job);
  run(minutes(2));

  CHECK(cloud.at(tasks_of("db").at(0).agent.value()).request.type == (asks ? "small" : "medium"));
}

TEST_CASE_METHOD(SpotPool, "a drain moves no volume to a spot machine", "[pools]") {
  add_agent("own", "cpus:1;mem:100");
  pool.spec.machines_min = 1;
  set_pool(pool);
  deploy(database(1));
  run(minutes(1));

  simulation().apply(LabelAgent{AgentId("own"), {.labels = {{evacuation_label, "true"}}}});
  simulation().apply(
      SetService{AgentId("own"), AgentRecord::Service::draining, simulation().now()});
  run(minutes(3));

  CHECK(cloud.at(tasks_of("db").at(0).agent.value()).request.type == "medium");
}

}  // namespace cluster::pools
