// Tests that the members of a gang find each other, and end and start as a whole.
#include "master/state/digest.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using Catch::Contains;

StageSpec gang_stage(std::uint32_t members = 3, std::string_view need = "cpus:2") {
  StageSpec stage = stage_of("m", members, need);
  stage.settings.gang = true;
  return stage;
}

struct GangWorld : JobWorld {
  explicit GangWorld(std::uint32_t format = registry::format_oldest_served) : JobWorld(format) {
    for (const char* agent : {"a", "b", "c"}) add_agent(agent, machine);
    free_all();
  }
  void free_all() {
    for (const char* agent : {"a", "b", "c"}) set_free(agent, amount(machine), all_needs());
  }
  Ids run(const std::string& id, const StageSpec& stage) {
    submit(job_of(id, JobKind::batch, {stage}));
    return start();
  }
  // Lets all short pauses end, and launches what has a place.
  Ids start() {
    pass(std::chrono::seconds(11));
    place();
    Ids ids;
    for (const JobLaunch& launch : std::exchange(effects.launches, {})) {
      REQUIRE(commit_launch(launch.task, launch.agent.value()));
      ids.push_back(launch.task.id.value());
    }
    CHECK(state.digest() == registry::recompute_digest(state));
    return ids;
  }
  // Ends the tasks that the core wants killed, and returns them.
  Ids obey_kills() {
    Ids ids;
    for (const KillCall& kill : take<KillCall>()) {
      if (state.find(TaskKey{jobs_framework(), kill.task}) == nullptr) continue;
      ids.push_back(kill.task.value());
      end(ids.back(), TaskState::killed, TaskExit{0, 15});
    }
    return ids;
  }
  void set_quota(const SetQuota& quota) {
    apply(quota);
    allocator->set_quota(quota.role, {.guarantee = quota.guarantee, .limit = quota.limit});
  }
  void use_half_of_each_agent() {
    StageSpec stage = stage_of("m", 3);
    stage.settings.time_max = std::chrono::hours(10);
    stage.settings.task_class = TaskClass::production;
    REQUIRE(run("long", stage).size() == 3);
  }

  static constexpr std::string_view machine = "cpus:2;ports:[31000-31009]";
  const Ids second_run{"g.m.0.2", "g.m.1.2", "g.m.2.2"};
};

}  // namespace

TEST_CASE("members of a gang get their rank and the addresses of all", "[jobs][gangs]") {
  GangWorld world;
  StageSpec stage = gang_stage(4, "cpus:1");
  stage.command.environment["LOCAL_RANK"] = "mine";
  const bool is_bridged = GENERATE(false, true);
  if (is_bridged) stage.settings.network.mode = NetworkMode::bridge;
  world.submit(job_of("g", JobKind::batch, {stage}));
  world.place();
  const std::vector<TaskSpec> tasks = world.placed();
  REQUIRE(tasks.size() == 4);
  for (std::size_t rank = 0; rank < tasks.size(); ++rank) {
    const auto& environment = tasks[rank].command.environment;
    CHECK(environment.at("CLUSTER_PEERS") == "a:31000,b:31000,c:31000,a:31001");
    CHECK(environment.at("RANK") == std::to_string(rank));
    CHECK(environment.at("WORLD_SIZE") == "4");
    CHECK(environment.at("MASTER_ADDR") == "a");
    CHECK(environment.at("MASTER_PORT") == "31000");
    CHECK(environment.at("LOCAL_RANK") == "mine");
    CHECK(tasks[rank].settings.network.ports.size() == (is_bridged ? 1 : 0));
  }
}

TEST_CASE("a gang is preempted as a whole, in whatever order its ends arrive", "[jobs][gangs]") {
  GangWorld world;
  world.run("g", gang_stage());
  StageSpec urgent = stage_of("m", 1);
  urgent.settings.task_class = TaskClass::production;
  world.run("urgent", urgent);
  CHECK(world.effects.evictions.size() == 3);

  const int preempted = GENERATE(0, 1, 2);
  for (int rank = 0; rank < 3; ++rank) {
    world.end("g.m." + std::to_string(rank) + ".1", TaskState::failed, TaskExit{1, 0},
              rank == preempted ? "evicted" : "");
  }
  CHECK(world.start() == Ids{"urgent.m.0.1"});
  CHECK_THAT(world.why(), Contains("all 3 members of its gang"));
  world.finish("urgent.m.0.1");
  REQUIRE(world.start() == world.second_run);
  for (const std::string& task : world.second_run) world.finish(task);
  CHECK(world.state_of("g") == JobState::succeeded);
  for (const JobTask& task : world.state.find(JobId("g"))->tasks.front()) CHECK(task.failures == 0);
}

TEST_CASE("a single task is preempted before a gang of the same priority", "[jobs][gangs]") {
  GangWorld world;
  StageSpec single = stage_of("m", 1, "cpus:2");
  world.run("single", single);
  world.run("g", gang_stage(2));
  single.settings.task_class = TaskClass::production;
  world.run("urgent", single);
  REQUIRE(world.effects.evictions.size() == 1);
  CHECK(world.effects.evictions.front().task == TaskId("single.m.0.1"));
}

TEST_CASE("a failure restarts all members, and uses one attempt of the gang", "[jobs][gangs]") {
  GangWorld world;
  StageSpec stage = gang_stage();
  stage.attempts_max = 2;
  stage.settings.keep_going = GENERATE(false, true);
  if (GENERATE(false, true)) stage.settings.array = "1-3";
  world.run("g", stage);
  world.finish("g.m.0.1");
  world.fail("g.m.1.1");
  CHECK(world.start().empty());
  CHECK_THAT(world.why(), Contains("restarts as a whole"));
  CHECK(world.obey_kills() == Ids{"g.m.2.1"});
  REQUIRE(world.start() == world.second_run);

  world.finish("g.m.1.2");
  world.fail("g.m.2.2");
  world.obey_kills();
  CHECK(world.state_of("g") == JobState::failed);
  CHECK_THAT(world.state.find(JobId("g"))->message,
             Contains("failed 2 times, at last at rank 2: exit code 1"));
  world.apply(RetryJob{.job = JobId("g"), .stage = "", .at = world.wall});
  CHECK(world.start().size() == 3);
}

TEST_CASE("failures that a lost member causes do not count, but losses have a limit",
          "[jobs][gangs]") {
  GangWorld world;
  StageSpec stage = gang_stage(2);
  stage.settings.retry_delay = std::chrono::hours(1);
  Ids members = world.run("g", stage);
  for (std::uint32_t run = 0; run < losses_max(1); ++run) {
    REQUIRE(members.size() == 2);
    world.fail(members[run % 2]);
    world.end(members[1 - run % 2], TaskState::lost);
    members = world.start();
  }
  CHECK(world.state_of("g") == JobState::failed);
  CHECK_THAT(world.state.find(JobId("g"))->message, Contains("was lost 5 times"));
}

TEST_CASE("a new leader restarts a gang that was launched in part", "[jobs][gangs]") {
  GangWorld world;
  world.submit(job_of("g", JobKind::batch, {gang_stage()}));
  world.place();
  REQUIRE(world.commit_launch(world.placed().front(), "a"));
  world.lead();
  CHECK(world.obey_kills() == Ids{"g.m.0.1"});
  world.free_all();
  CHECK(world.start() == Ids{"g.m.0.2", "g.m.1.1", "g.m.2.1"});
  world.start();
  CHECK(world.obey_kills().empty());
}

TEST_CASE("the loss of a member aborts no gang before format 10", "[jobs][gangs]") {
  const std::uint32_t format = GENERATE(9U, 10U);
  GangWorld world(format);
  world.run("g", gang_stage());
  world.end("g.m.0.1", TaskState::lost);
  const StageRecord& stage = world.state.find(JobId("g"))->stages.at(0);
  CHECK((stage.abort == StageRecord::Abort::none) == (format == 9));
}

TEST_CASE("nothing is held for a gang that can never fit", "[jobs][gangs][backfill]") {
  GangWorld world;
  world.use_half_of_each_agent();
  world.set_quota({.role = "students", .guarantee = {}, .limit = {{"cpus", Scalar::whole(2)}}});
  const bool is_limited = GENERATE(true, false);
  StageSpec stage = gang_stage(is_limited ? 3 : 4, "cpus:1.5");
  if (is_limited) stage.settings.role = "students/ann";
  world.run("g", stage);
  CHECK_THAT(world.why(),
             Contains("it can never fit") &&
                 Contains(is_limited ? "role students has a limit of 2 cpus, and the gang needs 4.5"
                                     : "together can run 3"));
  CHECK(world.run("small", stage_of("m", 3)).size() == 3);
}

TEST_CASE("a role gets its guarantee, and no more, where room is held", "[jobs][gangs][backfill]") {
  GangWorld world;
  world.use_half_of_each_agent();
  world.set_quota({.role = "shop", .guarantee = {{"cpus", Scalar::whole(1)}}, .limit = {}});
  world.run("g", gang_stage(3, "cpus:1.5"));
  REQUIRE_THAT(world.why(), Contains("starts at the latest"));
  StageSpec small = stage_of("m", 5, "cpus:0.5");
  small.settings.role = "shop";
  CHECK(world.run("small", small).size() == 2);
  CHECK_THAT(world.core->pending(world.now, JobId("small")).rows.at(0).why,
             Contains("held for a larger job"));
  world.finish("small.m.0.1");
  CHECK(world.start().size() == 1);
}

TEST_CASE("the success of rank 0 ends a gang, however the others end", "[jobs][gangs]") {
  GangWorld world;
  StageSpec stage = gang_stage();
  stage.settings.ends_with_rank_0 = true;
  if (GENERATE(false, true)) stage.settings.array = "1-3";
  StageSpec report = stage_of("report", 1);
  report.after = {"m"};
  world.submit(job_of("g", JobKind::batch, {stage, report}));
  REQUIRE(world.start().size() == 3);
  const int failover = GENERATE(0, 1, 2);
  const int order = GENERATE(0, 1, 2, 3);
  CAPTURE(failover, order);

  if (failover == 1) world.lead();
  if (order == 0) world.finish("g.m.1.1");
  if (order == 1) world.fail("g.m.1.1");
  world.take<KillCall>();
  world.finish("g.m.0.1");
  if (order == 2) world.fail("g.m.1.1");
  if (order == 3) world.end("g.m.1.1", TaskState::failed, TaskExit{0, 9}, "evicted");
  if (failover == 2) world.lead();

  CHECK(world.start().empty());
  REQUIRE(world.obey_kills() == Ids{"g.m.2.1"});
  if (failover > 0) world.free_all();
  REQUIRE(world.start() == Ids{"g.report.0.1"});
  world.finish("g.report.0.1");
  CHECK(world.state_of("g") == JobState::succeeded);
  for (const JobTask& task : world.state.find(JobId("g"))->tasks.front()) CHECK(task.failures == 0);
}

TEST_CASE("a gang that ends with rank 0 restarts after an earlier failure", "[jobs][gangs]") {
  GangWorld world;
  StageSpec stage = gang_stage();
  stage.settings.ends_with_rank_0 = true;
  stage.attempts_max = 2;
  world.run("g", stage);

  world.fail(GENERATE("g.m.0.1", "g.m.1.1"));

  CHECK(world.obey_kills().size() == 2);
  REQUIRE(world.start() == world.second_run);
  CHECK(world.obey_kills().empty());
}

TEST_CASE("ends_with_rank_0 needs the gang of a batch, and format 11", "[jobs][gangs]") {
  StageSpec stage = gang_stage();
  stage.settings.ends_with_rank_0 = true;
  CHECK_THAT(problem_of(job_of("g", JobKind::service, {stage})), Contains("only for kind"));

  GangWorld world(10);
  world.run("g", stage);
  world.finish("g.m.0.1");
  CHECK(world.obey_kills().empty());
  world.apply(world.state.raise_to_served());
  world.lead();
  world.start();
  CHECK(world.obey_kills().size() == 2);
  CHECK(world.state_of("g") == JobState::succeeded);

  stage.settings.gang = false;
  CHECK_THAT(problem_of(job_of("g", JobKind::batch, {stage})), Contains("needs gang = true"));
}

}  // namespace cluster::jobs
