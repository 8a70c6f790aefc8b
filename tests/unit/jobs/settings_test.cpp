// Tests stages whose settings need something else of the cluster: secrets and executors.
#include "api/model/restart_policy.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {

using Catch::Contains;
using std::chrono::seconds;

TEST_CASE("a task waits until its secret is stored", "[jobs][secrets]") {
  JobWorld world;
  world.add_agent("a", "cpus:4");
  StageSpec stage = stage_of("web", 1);
  stage.settings.secrets = {{.name = "token", .variable = "TOKEN"}};
  world.submit(job_of("j", JobKind::service, {stage}));
  world.offer("a", "cpus:4", {"secrets", "secrets.file"});
  CHECK(world.placed().empty());
  CHECK_THAT(world.why(), Contains("cluster secrets set token"));

  world.pass(seconds(1));
  world.apply(SetSecret{.secret = {.name = "token"}});
  CHECK(world.core->wants_places());
  world.offer("a", "cpus:4", {"secrets", "secrets.file"});
  CHECK(world.placed().size() == 1);
}

TEST_CASE("tasks go to an agent where their executor runs", "[jobs][executors]") {
  JobWorld world;
  for (const char* agent : {"a", "b"}) world.add_agent(agent, "cpus:4");
  StageSpec executor = stage_of("runner", 1);
  executor.settings.is_executor = true;
  StageSpec work = stage_of("work", 2);
  work.settings.executor = "runner";
  world.submit(job_of("j", JobKind::batch, {work, executor}));
  const std::vector<std::string> features = {"executor", "is_executor"};
  world.offer("b", "cpus:1", features);
  const std::vector<TaskSpec> first = world.placed();
  REQUIRE(first.size() == 1);
  CHECK(first[0].id == TaskId("j.runner.0.1"));
  CHECK_THAT(world.why(), Contains("stage runner"));
  REQUIRE(world.commit_launch(first[0], "b"));

  world.pass(seconds(1));
  world.offer("a", "cpus:4", features);
  CHECK(world.placed().empty());
  world.offer("b", "cpus:3", features);
  const std::vector<TaskSpec> placed = world.placed();
  REQUIRE(placed.size() == 2);
  CHECK(placed[0].settings.executor == "j.runner.0.1");
}

TEST_CASE("a stage names its executor by a stage of the same job", "[jobs][executors]") {
  StageSpec executor = stage_of("runner", 1);
  StageSpec work = stage_of("work", 1);
  work.settings.executor = "runner";
  CHECK_THAT(problem_of(job_of("j", JobKind::batch, {work, executor})), Contains("is_executor"));
  executor.settings.is_executor = true;
  CHECK(problem_of(job_of("j", JobKind::batch, {work, executor})).empty());
  work.after = {"runner"};
  CHECK_THAT(problem_of(job_of("j", JobKind::batch, {work, executor})), Contains("leave out"));
}

TEST_CASE_METHOD(JobWorld, "mem_burst does not bypass the memory limit of a role", "[jobs]") {
  const bool is_limited = GENERATE(false, true);
  add_agent("a1", all_of_agent);
  if (is_limited) apply(SetQuota{.role = "team", .limit = {{"mem", Scalar::whole(64)}}});
  StageSpec stage = stage_of("main", 1, "cpus:1;mem:8");
  stage.settings.role = "team/sub";
  stage.settings.mem_burst = true;

  submit(job_of("job", JobKind::batch, {stage}));
  offer("a1", all_of_agent, {"mem_burst"});

  CHECK(placed().at(0).settings.mem_burst == !is_limited);
}

TEST_CASE_METHOD(JobWorld, "attempts that a restore has skipped use up no restarts", "[jobs]") {
  JobSpec job = job_of("web", JobKind::service, {stage_of("main", 1)});
  job.stages[0].settings.restart_limit = 1;

  CHECK(awaits_launch(job, {.attempt = 1001, .failures = 1, .exit = TaskExit{.code = 1}}));
  CHECK_FALSE(awaits_launch(job, {.attempt = 1002, .failures = 2, .exit = TaskExit{.code = 1}}));
}

}  // namespace cluster::jobs
