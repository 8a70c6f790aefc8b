// Tests how the instances of a service are spread, kept and stopped.
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

}  // namespace

TEST_CASE("a service is kept at its number of instances, however they end", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", "cpus:100");
  world.submit(job_of("web", JobKind::service, {stage_of("main", 3)}));
  world.offer("a1", "cpus:100");
  CHECK(world.commit_placed("a1").size() == 3);

  world.pass(seconds(60));
  world.finish("web.main.0.1");
  world.fail("web.main.1.1");
  world.end("web.main.2.1", TaskState::killed);
  world.offer("a1", "cpus:100");
  CHECK(world.commit_placed("a1") == Ids{"web.main.0.2", "web.main.1.2", "web.main.2.2"});
}

TEST_CASE("instances of a service go to different agents", "[scheduler][jobs]") {
  JobWorld world;
  for (const char* agent : {"a1", "a2", "a3"}) world.add_agent(agent, all_of_agent);
  world.submit(job_of("web", JobKind::service, {stage_of("main", 6)}));
  world.offer_all({"a1", "a2", "a3"}, all_of_agent);
  CHECK(world.placed_on() == std::map<std::string, int>{{"a1", 2}, {"a2", 2}, {"a3", 2}});
}

TEST_CASE("an instance waits a moment for an agent with fewer of them, and not longer",
          "[scheduler][jobs]") {
  JobWorld world;
  for (const char* agent : {"a1", "a2"}) world.add_agent(agent, all_of_agent);
  world.submit(job_of("web", JobKind::service, {stage_of("main", 2)}));
  // The short wait for a better agent begins with the first free one, not with the submission.
  world.pass(seconds(60));
  world.offer("a1", all_of_agent);
  CHECK(world.commit_placed("a1") == Ids{"web.main.0.1"});
  world.offer("a1", "cpus:3;mem:4096");
  CHECK(world.placed_ids().empty());

  SECTION("the other agent comes in time") {
    world.offer("a2", all_of_agent);
    CHECK(world.placed_on() == std::map<std::string, int>{{"a2", 1}});
  }
  SECTION("it does not") {
    CHECK(world.core->deadline() == world.now + seconds(1));
    world.pass(seconds(1));
    CHECK(world.placed_ids() == Ids{"web.main.1.1"});
  }
}

TEST_CASE("instances do not wait for an agent that is out of service", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("drained", all_of_agent);
  world.add_agent("active", all_of_agent);
  world.apply(SetService{
      .agent = AgentId("drained"), .service = AgentRecord::Service::draining, .at = world.wall});
  world.submit(job_of("web", JobKind::service, {stage_of("main", 2)}));
  world.offer("active", all_of_agent);
  CHECK(world.placed_ids().size() == 2);
}

TEST_CASE("a new leader knows on which agents a service runs already", "[scheduler][jobs]") {
  JobWorld world;
  for (const char* agent : {"a1", "a2"}) world.add_agent(agent, all_of_agent);
  world.submit(job_of("web", JobKind::service, {stage_of("main", 2)}));
  world.offer("a1", "cpus:1");
  REQUIRE(world.commit_placed("a1") == Ids{"web.main.0.1"});
  world.pass(seconds(60));
  world.lead();
  world.offer("a1", "cpus:1");
  CHECK(world.placed_ids().empty());  // It waits a moment for a2, which has no instance yet.
  world.offer("a2", "cpus:1");
  CHECK(world.placed_ids() == Ids{"web.main.1.1"});

  // An instance that ran when the leader began ends before anything was placed.
  world.lead();
  world.end("web.main.0.1", TaskState::killed);
  world.offer_all({"a1", "a2"}, all_of_agent);
  CHECK(world.placed_on() == std::map<std::string, int>{{"a1", 1}, {"a2", 1}});
}

TEST_CASE("what fails quickly rests, twice as long each time up to ten seconds",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("web", JobKind::service, {stage_of("main", 1)}));
  std::vector<Duration> rests;
  for (int attempt = 1; attempt <= 8; ++attempt) {
    world.offer("a1", all_of_agent);
    const Ids tasks = world.commit_placed("a1");
    REQUIRE(tasks.size() == 1);
    world.fail(tasks[0]);
    rests.push_back(world.core->deadline() - world.now);
    if (attempt == 6) {
      CHECK(world.why() == "starts again in 6.4 s after exit code 1");
    }
    world.pass(rests.back());
  }
  CHECK(rests == std::vector<Duration>{milliseconds(200), milliseconds(400), milliseconds(800),
                                       milliseconds(1600), milliseconds(3200), milliseconds(6400),
                                       seconds(10), seconds(10)});

  // One long run resets the delay.
  world.offer("a1", all_of_agent);
  const Ids tasks = world.commit_placed("a1");
  world.pass(seconds(11));
  world.fail(tasks[0]);
  world.offer("a1", all_of_agent);
  CHECK(world.placed().size() == 1);
}

TEST_CASE("an instance that fails quickly tries another agent", "[scheduler][jobs]") {
  JobWorld world;
  for (const char* agent : {"large", "small"}) world.add_agent(agent, "cpus:8");
  const auto kind = GENERATE(JobKind::service, JobKind::batch);
  StageSpec stage = stage_of("main", 1);
  stage.attempts_max = 9;
  world.submit(job_of("j", kind, {stage}));
  world.set_free("large", amount("cpus:8"));
  world.set_free("small", amount("cpus:2"));
  for (const char* agent : {"large", "small", "large"}) {
    world.place();
    const std::vector<JobLaunch> launches = std::exchange(world.effects.launches, {});
    REQUIRE(launches.size() == 1);
    CHECK(launches[0].agent == AgentId(agent));
    REQUIRE(world.commit_launch(launches[0].task, agent));
    world.fail(launches[0].task.id.value());
    world.now += seconds(10);  // Without a round, whose tasks the next `place` would return too.
    world.core->on_time(world.now, world.effects);
  }
  // With no other agent, it goes on with the same one.
  world.set_free("small", Resources());
  world.place();
  CHECK(world.placed_on() == std::map<std::string, int>{{"large", 1}});
}

TEST_CASE("an instance that an agent refuses tries another one", "[scheduler][jobs]") {
  JobWorld world;
  for (const char* agent : {"large", "small"}) world.add_agent(agent, "cpus:8");
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1)}));
  world.set_free("large", amount("cpus:8"));
  world.set_free("small", amount("cpus:2"));
  world.place();
  const std::vector<JobLaunch> launches = std::exchange(world.effects.launches, {});
  REQUIRE(launches.size() == 1);
  REQUIRE(world.commit_launch(launches[0].task, "large"));
  world.end(launches[0].task.id.value(), TaskState::dropped);
  world.now += seconds(10);
  world.core->on_time(world.now, world.effects);
  world.place();
  CHECK(world.placed_on() == std::map<std::string, int>{{"small", 1}});
}

TEST_CASE("a new leader goes on with the rest of a piece that failed", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("web", JobKind::service, {stage_of("main", 1)}));
  for (int attempt = 1; attempt <= 4; ++attempt) {
    world.offer("a1", all_of_agent);
    const Ids tasks = world.commit_placed("a1");
    REQUIRE(tasks.size() == 1);
    world.fail(tasks[0]);
    if (attempt < 4) world.pass(world.core->deadline() - world.now);
  }
  world.pass(milliseconds(600));
  world.lead();
  CHECK(world.why() == "starts again in 1.0 s after exit code 1");
  world.offer("a1", all_of_agent);
  CHECK(world.placed().empty());
  world.pass(seconds(1));
  world.offer("a1", all_of_agent);
  CHECK(world.placed_ids() == Ids{"web.main.0.5"});
}

TEST_CASE("a job that stops has its tasks killed, again and again until the registry knows",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("web", JobKind::service, {stage_of("main", 2)}));
  world.offer("a1", all_of_agent);
  REQUIRE(world.commit_placed("a1").size() == 2);

  world.apply(StopJob{JobId("web"), "told to", world.wall});
  CHECK(world.take<KillCall>() ==
        std::vector<KillCall>{{TaskId("web.main.0.1")}, {TaskId("web.main.1.1")}});
  world.apply(KillTask{{jobs_framework(), TaskId("web.main.0.1")}});
  world.pass(seconds(2));
  CHECK(world.take<KillCall>() == std::vector<KillCall>{{TaskId("web.main.1.1")}});

  // A new leader continues with the same delay.
  world.lead();
  CHECK(world.take<KillCall>() == std::vector<KillCall>{{TaskId("web.main.1.1")}});

  world.end("web.main.0.1", TaskState::killed);
  world.end("web.main.1.1", TaskState::killed);
  CHECK(world.state_of("web") == JobState::stopped);
  world.offer("a1", all_of_agent);
  CHECK(world.placed().empty());
  CHECK(world.core->deadline() >= world.now + seconds(2));
}

TEST_CASE("an instance that is given up has its time to stop", "[jobs]") {
  using std::chrono::seconds;
  JobWorld world;
  world.add_agent("a", "cpus:4");
  StageSpec stage = stage_of("main", 1);
  stage.settings.stop_delay = seconds(5);
  world.submit(job_of("j", JobKind::service, {stage}));
  world.offer("a", "cpus:4");
  REQUIRE(world.commit_placed("a").size() == 1);
  const auto want = [&](bool is_wanted) {
    const std::vector<SetInstances::Range> ranges{{.is_wanted = is_wanted}};
    world.apply(SetInstances{.job = JobId("j"), .ranges = ranges, .at = world.wall});
  };
  want(false);
  world.pass(seconds(3));
  want(true);  // The time begins again when it is given up again.
  world.pass(seconds(1));
  want(false);
  world.pass(seconds(4));
  CHECK(world.take<KillCall>().empty());
  world.pass(seconds(1));
  CHECK(world.take<KillCall>().size() == 1);
}

TEST_CASE("instances that a service gets later wait once", "[scheduler][jobs]") {
  JobWorld world;
  world.submit(job_of("web", JobKind::service, {stage_of("main", 1)}));
  world.apply(SetInstances{.job = JobId("web"),
                           .ranges = {{.first = 0, .count = 3, .is_wanted = true}},
                           .at = world.wall});
  CHECK(world.core->pending(world.now).total == 3);
}

TEST_CASE("an instance finds room that became free in a round that passed it over",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.add_agent("drained", all_of_agent);
  world.apply(SetService{
      .agent = AgentId("drained"), .service = AgentRecord::Service::draining, .at = world.wall});
  world.submit(job_of("web", JobKind::service, {stage_of("main", 1)}));
  world.submit(job_of("large", JobKind::batch, {stage_of("main", 1, "cpus:100")}));
  world.offer("drained", all_of_agent);
  REQUIRE(world.placed_ids().empty());
  const auto want = [&](bool is_wanted) {
    world.apply(SetInstances{.job = JobId("web"),
                             .ranges = {{.first = 0, .count = 1, .is_wanted = is_wanted}},
                             .at = world.wall});
  };

  want(false);
  world.offer("a1", all_of_agent);
  REQUIRE(world.placed_ids().empty());
  want(true);
  world.place();

  CHECK(world.placed_ids() == Ids{"web.main.0.1"});
}

}  // namespace cluster::jobs
