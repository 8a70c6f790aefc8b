// Tests how stages and tasks of jobs follow each other, and what their failures mean.
#include "api/wire/spec_codec.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using std::chrono::seconds;

}  // namespace

TEST_CASE("a piece becomes a task with its place in its environment", "[scheduler][jobs]") {
  StageSpec map = stage_of("map", 2);
  map.command = {};
  map.command.environment = {{"SHARED", "1"}, {"BOTH", "stage"}};
  map.commands = {Command{.argv = {"a"}},
                  Command{.argv = {"b"}, .shell = "", .environment = {{"BOTH", "own"}}}};
  map.kill_grace = seconds(9);
  const JobSpec job = job_of("wc", JobKind::batch, {map, stage_of("reduce", 1)});

  const TaskSpec task = task_of(job, JobRef{JobId("wc"), 0, 1, 3});

  CHECK(task.id == TaskId("wc.map.1.3"));
  CHECK(task.name == "wc/map");
  CHECK(task.command.argv == Ids{"b"});
  CHECK(task.command.environment ==
        std::map<std::string, std::string>{{"BOTH", "own"},
                                           {"CLUSTER_ATTEMPT", "3"},
                                           {"CLUSTER_INDEX", "1"},
                                           {"CLUSTER_INSTANCES", "2"},
                                           {"CLUSTER_JOB", "wc"},
                                           {"CLUSTER_STAGE", "map"},
                                           {"CLUSTER_TASK", "wc.map.1.3"},
                                           {"SHARED", "1"}});
  CHECK(task.kill_grace == seconds(9));
  CHECK(task.resources == amount("cpus:1"));
  CHECK(task.labels == std::map<std::string, std::string>{
                           {"cluster.class", "batch"}, {"job", "wc"}, {"stage", "map"}});
  CHECK(task.job == JobRef{JobId("wc"), 0, 1, 3});
}

TEST_CASE("dots in names do not make two pieces one task", "[scheduler][jobs]") {
  const JobSpec one = job_of("a", JobKind::batch, {stage_of("b.c", 1)});
  const JobSpec other = job_of("a.b", JobKind::batch, {stage_of("c", 1)});
  CHECK(task_id_of(one, {one.id, 0, 0, 1}) != task_id_of(other, {other.id, 0, 0, 1}));
}

TEST_CASE("a stage begins once all pieces of those before it have succeeded", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  StageSpec reduce = stage_of("reduce", 1);
  reduce.after = {"map"};
  world.submit(job_of("wc", JobKind::batch, {stage_of("map", 2), reduce}));

  world.offer("a1", all_of_agent);
  CHECK(world.commit_placed("a1") == Ids{"wc.map.0.1", "wc.map.1.1"});
  world.finish("wc.map.0.1");
  world.offer("a1", all_of_agent);
  CHECK(world.placed_ids().empty());
  CHECK(world.why() == "waits for stage map (1 of 2 tasks left)");

  CHECK_FALSE(world.core->wants_places());
  world.finish("wc.map.1.1");
  CHECK(world.core->wants_places());
  world.offer("a1", all_of_agent);
  CHECK(world.commit_placed("a1") == Ids{"wc.reduce.0.1"});
  world.finish("wc.reduce.0.1");
  CHECK(world.state_of("wc") == JobState::succeeded);
  CHECK(world.core->pending(world.now).total == 0);
}

TEST_CASE("a batch piece runs again until its failures reach the limit, and then never",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  StageSpec stage = stage_of("main", 1);
  stage.attempts_max = 3;
  world.submit(job_of("j", JobKind::batch, {stage}));
  for (const char* task : {"j.main.0.1", "j.main.0.2", "j.main.0.3"}) {
    world.offer("a1", all_of_agent);
    CHECK(world.commit_placed("a1") == Ids{task});
    world.fail(task);
    world.pass(seconds(10));
  }
  CHECK(world.state_of("j") == JobState::failed);
  world.offer("a1", all_of_agent);
  CHECK(world.placed_ids().empty());
}

TEST_CASE("a lost piece runs again at once, and its loss is no failure", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.add_agent("a2", all_of_agent);
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1)}));
  world.offer("a1", all_of_agent);
  world.commit_placed("a1");

  world.apply(LoseAgent{AgentId("a1"), "silent", world.wall});
  world.offer("a2", all_of_agent);

  CHECK(world.commit_placed("a2") == Ids{"j.main.0.2"});
  CHECK(world.state_of("j") == JobState::active);
  CHECK(world.state.jobs().at(JobId("j")).tasks[0][0].failures == 0);
}

TEST_CASE("a piece that is lost again and again fails its job", "[scheduler][jobs]") {
  // Entries of the first format have no limit.
  const std::uint32_t format = GENERATE(4u, 8u, 12u);
  const std::uint32_t attempts = GENERATE(1u, 7u);
  const std::uint32_t allowed = std::max(attempts, 5u);
  JobWorld world(format);
  world.add_agent("a1", all_of_agent);
  StageSpec stage = stage_of("main", 1);
  stage.attempts_max = attempts;
  world.submit(job_of("j", JobKind::batch, {stage}));
  for (std::uint32_t loss = 1; loss <= allowed; ++loss) {
    CHECK(world.state_of("j") == JobState::active);
    world.offer("a1", all_of_agent);
    const std::string task = "j.main.0." + std::to_string(loss);
    REQUIRE(world.commit_placed("a1") == Ids{task});
    world.end(task, TaskState::lost);
    world.pass(seconds(10));
  }
  CHECK(world.state_of("j") == (format < 8 ? JobState::active : JobState::failed));
  if (format < 8) return;
  CHECK_THAT(world.state.jobs().at(JobId("j")).message,
             Catch::Contains("was lost " + std::to_string(allowed) + " times"));
}

TEST_CASE("a task with at_most_once is launched again only if it never ran", "[scheduler][jobs]") {
  const bool is_lost = GENERATE(true, false);
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  StageSpec stage = stage_of("main", 1);
  stage.attempts_max = 1;
  stage.settings.at_most_once = true;
  world.submit(job_of("j", JobKind::batch, {stage}));
  world.offer("a1", all_of_agent);
  REQUIRE(world.commit_placed("a1") == Ids{"j.main.0.1"});
  world.end("j.main.0.1", TaskState::dropped);
  world.pass(seconds(10));
  world.offer("a1", all_of_agent);
  REQUIRE(world.commit_placed("a1") == Ids{"j.main.0.2"});

  world.end("j.main.0.2", is_lost ? TaskState::lost : TaskState::failed, {},
            is_lost ? "" : "evicted");

  CHECK(world.state_of("j") == JobState::failed);
}

TEST_CASE("a task that others took the machine's memory from has not failed", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1)}));
  world.offer("a1", all_of_agent);
  REQUIRE(world.commit_placed("a1") == Ids{"j.main.0.1"});
  world.end("j.main.0.1", TaskState::failed, TaskExit{0, 9}, "machine_memory");
  CHECK(world.state_of("j") == JobState::active);
  world.offer("a1", all_of_agent);
  REQUIRE(world.commit_placed("a1") == Ids{"j.main.0.2"});
  world.end("j.main.0.2", TaskState::failed, TaskExit{0, 9}, "memory_limit");
  CHECK(world.state_of("j") == JobState::failed);
}

TEST_CASE("launches that fail because of the agent never fail a job", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1)}));
  for (int launch = 1; launch <= 50; ++launch) {
    world.offer("a1", all_of_agent);
    const std::string task = "j.main.0." + std::to_string(launch);
    REQUIRE(world.commit_placed("a1") == Ids{task});
    world.end(task, TaskState::dropped);
    world.pass(seconds(10));
  }
  CHECK(world.state_of("j") == JobState::active);
}

TEST_CASE("every task of a job that passes the rules passes them too", "[scheduler][jobs]") {
  JobSpec job = job_of(std::string(150, 'i'), JobKind::batch,
                       {stage_of("a", 2), stage_of(std::string(50, 'b'), 2)});
  job.name = std::string(1022, 'n') + "\xc3\xa9";  // The maximum length of a name.
  Command large;
  large.argv = {"echo"};
  while (true) {
    large.argv.push_back(std::string(996, 'x'));
    JobSpec larger = job;
    larger.stages[0].command = large;
    if (!problem_of(larger).empty()) break;
    job = std::move(larger);
  }
  CHECK(wire::encode(job).size() > 900'000);
  for (std::uint32_t stage : {0u, 1u}) {
    const TaskSpec task = task_of(job, JobRef{job.id, stage, 1, 1'000'000});
    CHECK(wire::problem_of(task) == "");
    CHECK(task.name.size() <= 1024);
  }
}

TEST_CASE("when a batch fails, its other tasks are killed", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 2)}));
  world.offer("a1", all_of_agent);
  REQUIRE(world.commit_placed("a1").size() == 2);
  world.fail("j.main.0.1");
  CHECK(world.take<KillCall>() == std::vector<KillCall>{{TaskId("j.main.1.1")}});
  world.end("j.main.1.1", TaskState::killed);
  CHECK(world.state_of("j") == JobState::failed);
}

TEST_CASE("tasks that wait name an agent that is out of service", "[jobs]") {
  JobWorld world;
  world.add_agent("a", "cpus:10");
  world.apply(SetService{AgentId("a"), AgentRecord::Service::deactivated, world.wall});
  world.submit(job_of("j", JobKind::batch, {stage_of("s", 1)}));
  CHECK(world.why() == "no agent in service is large enough: agent a is deactivated");
}

TEST_CASE("launches wait while the master has many of them", "[jobs]") {
  JobWorld world;
  world.add_agent("a", "cpus:10");
  world.core.emplace(world.state, world.now, world.wall, Logger(), JobTuning{.launching_max = 4});
  world.tell(TellSubscribed{jobs_framework(), true});
  world.submit(job_of("j", JobKind::batch, {stage_of("s", 6)}));
  world.offer("a", "cpus:10");
  const std::vector<TaskSpec> first = world.placed();
  REQUIRE(first.size() == 4);
  world.pass(seconds(1));
  CHECK(world.placed().empty());

  REQUIRE(world.commit_launch(first[0], "a"));
  REQUIRE(world.commit_launch(first[1], "a"));
  CHECK(world.core->wants_places());
  world.offer("a", "cpus:6");
  CHECK(world.placed().size() == 2);
}

TEST_CASE("rounds wait for a master that is behind with its agents, but not for ever", "[jobs]") {
  const JobTuning tuning;
  JobWorld world;
  world.add_agent("a", "cpus:10");
  world.submit(job_of("j", JobKind::batch, {stage_of("s", 20)}));
  world.offer("a", "cpus:10");
  const auto waits = [&](Duration later, std::size_t backlog) {
    return world.core->waits_for_master(world.now + later, backlog);
  };

  CHECK_FALSE(waits(seconds(1), tuning.backlog_max));
  CHECK(waits(seconds(1), tuning.backlog_max + 1));
  CHECK_FALSE(waits(tuning.backlog_wait_max, tuning.backlog_max + 1));
}

TEST_CASE("a new leader restarts a task of a job that ran completely", "[jobs]") {
  JobWorld world;
  world.add_agent("a", "cpus:10");
  world.submit(job_of("j", JobKind::service, {stage_of("s", 3)}));
  world.offer("a", "cpus:10");
  const std::vector<std::string> ids = world.commit_placed("a");
  REQUIRE(ids.size() == 3);

  world.lead();
  CHECK_FALSE(world.core->wants_places());
  world.fail(ids[1]);
  world.pass(std::chrono::milliseconds(200));  // The pause after a first quick failure.
  world.offer("a", "cpus:8");
  CHECK(world.placed_ids() == std::vector<std::string>{"j.s.1.2"});
}

}  // namespace cluster::jobs
