// Tests where the job scheduler places tasks, and what it says about those that wait.
#include "api/wire/spec_codec.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using std::chrono::milliseconds;

}  // namespace

TEST_CASE("an agent with a problem gets one task at a time, and only what others have no room for",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("sick", "cpus:8");
  world.add_agent("well", "cpus:2");
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 6)}));
  world.set_free("sick", amount("cpus:8"));
  world.set_free("well", amount("cpus:2"));
  world.facts[AgentId("sick")].has_problem = true;
  world.place();
  CHECK(world.placed_on() == std::map<std::string, int>{{"sick", 1}, {"well", 2}});
  world.place();
  CHECK(world.placed().empty());
  world.pass(JobTuning().trial_interval);
  CHECK(world.placed_on() == std::map<std::string, int>{{"sick", 1}});
}

TEST_CASE("another user's failed launches neither slow an agent down nor repel a service",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("blamed", "cpus:8");
  world.add_agent("well", "cpus:8");
  world.submit(job_of("j", JobKind::service, {stage_of("main", 4)}));
  world.set_free("blamed", amount("cpus:8"));
  world.set_free("well", amount("cpus:8"));
  world.facts[AgentId("blamed")].has_problem = true;
  world.facts[AgentId("blamed")].skips_trials = true;
  world.place();
  CHECK(world.placed_on() == std::map<std::string, int>{{"blamed", 2}, {"well", 2}});
}

TEST_CASE("a dropped instance avoids all agents with failed launches", "[scheduler][jobs]") {
  JobWorld world;
  for (const char* agent : {"a", "b", "well"}) world.add_agent(agent, "cpus:8");
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1)}));
  for (const char* agent : {"a", "b"}) {
    world.set_free(agent, amount("cpus:8"));
    world.facts[AgentId(agent)].has_problem = true;
    world.facts[AgentId(agent)].skips_trials = true;
  }
  world.set_free("well", amount("cpus:2"));
  world.place();
  const TaskSpec task = world.placed().at(0);
  REQUIRE(world.commit_launch(task, "a"));

  world.end(task.id.value(), TaskState::dropped);
  world.pass(std::chrono::seconds(10));

  CHECK(world.placed_on() == std::map<std::string, int>{{"well", 1}});
}

TEST_CASE("tasks of a batch go where most cpus are free", "[scheduler][jobs]") {
  JobWorld world;
  for (const char* agent : {"a1", "a2"}) world.add_agent(agent, "cpus:8");
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 6)}));
  world.set_free("a1", amount("cpus:2"));
  world.set_free("a2", amount("cpus:8"));
  world.place();
  CHECK(world.placed_on() == std::map<std::string, int>{{"a2", 6}});
}

TEST_CASE("jobs take turns, so that a large batch does not starve a later small one",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("large", JobKind::batch, {stage_of("main", 1000)}));
  world.submit(job_of("small", JobKind::batch, {stage_of("main", 2)}));
  Ids placed;
  for (int i = 0; i < 4; ++i) {
    world.offer("a1", "cpus:1");
    for (std::string& id : world.commit_placed("a1")) placed.push_back(std::move(id));
  }
  CHECK(placed == Ids{"large.main.0.1", "small.main.0.1", "large.main.1.1", "small.main.1.1"});
}

TEST_CASE("a launch on its way is not sent again", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1)}));
  world.offer("a1", all_of_agent);
  CHECK(world.placed_ids() == Ids{"j.main.0.1"});
  CHECK(world.why() == "launching");
  world.offer("a1", all_of_agent);
  CHECK(world.placed_ids().empty());

  SECTION("until it is dropped: then the same attempt goes out again at once") {
    world.tell(TellUpdate{{.task = TaskId("j.main.0.1"), .state = TaskState::dropped}});
    world.offer("a1", all_of_agent);
    CHECK(world.placed_ids() == Ids{"j.main.0.1"});
  }
  SECTION("until it is refused as an error: then after a rest") {
    world.tell(TellUpdate{
        {.task = TaskId("j.main.0.1"), .state = TaskState::error, .message = "too heavy"}});
    CHECK(world.why() == "starts again in 0.2 s after its launch was refused: too heavy");
    world.offer("a1", all_of_agent);
    CHECK(world.placed_ids().empty());
    world.pass(milliseconds(200));
    world.offer("a1", all_of_agent);
    CHECK(world.placed_ids() == Ids{"j.main.0.1"});
  }
  SECTION("until nobody has answered for long: then the same attempt goes out again") {
    world.pass(std::chrono::minutes(1));
    world.offer("a1", all_of_agent);
    CHECK(world.placed_ids() == Ids{"j.main.0.1"});
  }
}

TEST_CASE("a launch on its way at a failover goes out again as the same attempt, and counts once",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  world.add_agent("a2", all_of_agent);
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1)}));
  world.offer("a1", all_of_agent);
  const auto first = world.placed();
  REQUIRE(first.size() == 1);

  SECTION("the session broke; the entry is chosen after the second accept was sent") {
    world.tell(TellDisconnected{Error{}});
    world.tell(TellSubscribed{jobs_framework(), true});
    world.offer("a2", all_of_agent);
    const auto second = world.placed();
    REQUIRE(second.size() == 1);
    CHECK(second[0].id == first[0].id);
    CHECK(world.commit_launch(first[0], "a1"));
    CHECK_FALSE(world.commit_launch(second[0], "a2"));
  }
  SECTION("a new leader finds the entry in its state") {
    CHECK(world.commit_launch(first[0], "a1"));
    world.lead();
    world.offer("a2", all_of_agent);
    CHECK(world.placed().empty());
  }
  CHECK(world.state.jobs().at(JobId("j")).tasks[0][0].attempt == 1);
  CHECK(world.state.tasks().size() == 1);
}

TEST_CASE("the scheduler asks for places when something new waits", "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("a1", all_of_agent);
  CHECK_FALSE(world.core->wants_places());
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1, "cpus:8")}));
  CHECK(world.core->wants_places());
  world.offer("a1", all_of_agent);
  CHECK_FALSE(world.core->wants_places());  // Nothing changes for it until more is free.
  world.submit(job_of("k", JobKind::batch, {stage_of("main", 1)}));
  CHECK(world.core->wants_places());
  world.place();
  CHECK(world.commit_placed("a1") == Ids{"k.main.0.1"});
}

TEST_CASE("what a long round has not placed is placed in the next ones", "[jobs]") {
  JobWorld world;
  world.has_time = false;
  world.add_agent("a1", all_of_agent);
  world.set_free("a1", amount(all_of_agent));
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 3)}));
  for (int i = 0; i < 3; ++i) {
    REQUIRE(world.core->wants_places());
    world.place();
    CHECK(world.commit_placed("a1").size() == 1);
  }
}

TEST_CASE("a task goes only to an agent that supports its settings", "[jobs]") {
  JobWorld world;
  world.add_agent("plain", all_of_agent);
  world.add_agent("rich", all_of_agent);
  StageSpec stage = stage_of("main", 1);
  stage.settings.image = "alpine";
  stage.settings.network = {.mode = NetworkMode::bridge, .ports = {{.port = 80}}};
  world.submit(job_of("web", JobKind::service, {stage}));

  world.offer("plain", "cpus:4;mem:4096;ports:[100-200]", {"user"});
  CHECK(world.placed_ids().empty());
  const std::vector<AgentFeature> none{{"image", "skopeo is not installed"}, {"network.bridge"}};
  const FeaturesOfAgents features{{AgentId("plain"), none}, {AgentId("rich"), none}};
  CHECK(world.core->pending(world.now, {}, 10, {}, features).rows.at(0).why ==
        "waits for an agent with image, network.bridge (agent rich: it has no image: skopeo is not "
        "installed)");

  // An agent without a free port cannot run it either.
  world.offer("rich", all_of_agent, {"image", "network.bridge"});
  CHECK(world.placed_ids().empty());
  world.offer("rich", "cpus:4;mem:4096;ports:[100-200]", {"image", "network.bridge"});
  const std::vector<TaskSpec> placed = world.placed();
  REQUIRE(placed.size() == 1);
  CHECK(placed[0].settings == stage.settings);
  CHECK(placed[0].resources == amount("cpus:1;ports:[100-100]"));
  CHECK(wire::problem_of(placed[0]) == "");
}

TEST_CASE("what waits says since when", "[scheduler][jobs]") {
  JobWorld world;
  const WallTime submitted = world.wall + std::chrono::milliseconds(1);
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 1, "cpus:64")}));
  const auto since = [&] { return world.core->pending(world.now).rows.at(0).status.at; };
  CHECK(since() == submitted);
  world.pass(std::chrono::hours(2));
  CHECK(since() == submitted);
  // The next leader knows it too.
  world.core.emplace(world.state, world.now, world.wall, Logger());
  CHECK(since() == submitted);
}

TEST_CASE("what waits says why", "[scheduler][jobs]") {
  JobWorld world;
  world.submit(job_of("j", JobKind::batch, {stage_of("main", 3, "cpus:64")}));
  CHECK(world.why() == "no agents are registered");
  world.add_agent("a1", "cpus:1;mem:9000");
  world.add_agent("a2", "cpus:2;mem:4096");
  CHECK(world.why() == "needs cpus:64; the largest agent has cpus:2;mem:4096");
  world.add_agent("a3", "cpus:64");
  CHECK(world.why() == "no agent has that much free at present");
  const HeldBackAgents held_back{{AgentId("a3"), "2 MB are free in /data"}};
  CHECK(world.core->pending(world.now, {}, 1, held_back).rows.at(0).why ==
        "agent a3 gets no tasks at present: 2 MB are free in /data");

  const HeldBackAgents away{{AgentId("a3"), ""}};
  CHECK(world.core->pending(world.now, {}, 1, away).rows.at(0).why == "agent a3 is not connected");
  world.add_agent("a4", "cpus:64");
  CHECK(world.core->pending(world.now, {}, 1, away).rows.at(0).why ==
        "no agent has that much free at present; agent a3 is not connected");

  const PendingInstances all = world.core->pending(world.now, JobId(), 2);
  CHECK(all.total == 3);
  REQUIRE(all.rows.size() == 2);
  CHECK(all.rows[1].key == TaskKey{jobs_framework(), TaskId("j.main.1.1")});
  CHECK(all.rows[1].agent.empty());
  CHECK(all.rows[1].resources == amount("cpus:64"));
  CHECK(all.rows[1].job == JobRef{JobId("j"), 0, 1, 1});
  CHECK(world.core->pending(world.now, JobId("other")).total == 0);
}

TEST_CASE("an agent with only a resource of its own gets only tasks that ask for it",
          "[scheduler][jobs]") {
  JobWorld world;
  world.add_agent("special", "functions:8");
  world.submit(job_of("other", JobKind::batch, {stage_of("main", 1, "cpus:0.1;mem:32")}));
  world.submit(job_of("own", JobKind::batch, {stage_of("main", 1, "functions:1")}));
  world.offer("special", "functions:8", {});
  CHECK(world.placed_ids() == std::vector<std::string>{"own.main.0.1"});
}

TEST_CASE("whoever asks for what no agent offers hears its name", "[scheduler][jobs]") {
  JobWorld typo;
  typo.add_agent("a1", "cpus:2;mem:4096");
  typo.submit(job_of("j", JobKind::batch, {stage_of("main", 1, "cpu:1")}));
  CHECK(typo.why() ==
        "needs cpu:1; the largest agent has cpus:2;mem:4096; no agent offers cpu; did you mean "
        "cpus?");

  JobWorld listener;
  listener.add_agent("a1", "cpus:2;mem:4096");
  StageSpec stage = stage_of("main", 1, "cpus:1");
  stage.settings.network.ports = {{.name = "http"}};
  listener.submit(job_of("web", JobKind::service, {stage}));
  CHECK(listener.why() ==
        "needs a port for each of network.ports, and no agent offers ports: add "
        "ports:[31000-32000] to an agent's --resources");
}

}  // namespace cluster::jobs
