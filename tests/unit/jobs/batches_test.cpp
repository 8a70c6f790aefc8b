// Tests how the job scheduler runs graphs, arrays and retries of batches.
#include "base/task/array_numbers.hpp"
#include "base/task/spec_rules.hpp"
#include "tests/unit/jobs/queued_time_limits.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using Catch::Contains;

struct GraphWorld : JobWorld {
  explicit GraphWorld(std::uint32_t format = registry::format_oldest_served) : JobWorld(format) {
    add_agent("a1", "cpus:1000;mem:100000");
    lead();
    set_free("a1", amount("cpus:1000;mem:100000"), all_needs());
  }
  void submit_batch(std::vector<StageSpec> stages, JobSettings settings = {}) {
    JobSpec job = job_of("j", JobKind::batch, std::move(stages));
    job.settings = std::move(settings);
    submit(std::move(job));
    place();
  }
};

}  // namespace

TEST_CASE("a stage begins when the tasks before it have ended", "[jobs][batch]") {
  GraphWorld world;
  StageSpec clean = stage_of("clean", 1);
  clean.after = {"work"};
  clean.settings.when = StageCondition::ended;
  world.submit_batch({stage_of("work", 2), clean});
  CHECK(world.commit_placed("a1") == Ids{"j.work.0.1", "j.work.1.1"});

  world.fail("j.work.0.1");
  const auto kills = world.take<KillCall>();
  REQUIRE(kills.size() == 1);
  CHECK(kills.front().task == TaskId("j.work.1.1"));
  world.place();
  CHECK(world.placed_ids().empty());
  CHECK_THAT(world.why(), Contains("waits for stage work"));

  world.end("j.work.1.1", TaskState::killed);
  world.place();
  CHECK(world.commit_placed("a1") == Ids{"j.clean.0.1"});
  world.finish("j.clean.0.1");
  CHECK(world.state_of("j") == JobState::failed);
}

TEST_CASE("results and files reach the tasks of the next stage", "[jobs][batch]") {
  GraphWorld world;
  StageSpec make = stage_of("make-it", 1);
  make.settings.outputs = {"model.bin"};
  StageSpec use = stage_of("use", 1);
  use.after = {"make-it"};
  world.submit_batch({make, use});
  world.commit_placed("a1");
  TaskStatus status{.task = TaskId("j.make-it.0.1"),
                    .state = TaskState::finished,
                    .exit = TaskExit{},
                    .at = world.wall};
  status.data = Bytes("42");
  world.apply(EndTask{{jobs_framework(), status.task}, status});
  world.place();
  const auto tasks = world.placed();
  REQUIRE(tasks.size() == 1);
  CHECK(tasks.front().command.environment.at("CLUSTER_RESULT_MAKE_IT") == "42");
  REQUIRE(tasks.front().settings.files_from.size() == 1);
  CHECK(tasks.front().settings.files_from.front().task == "j.make-it.0.1");
  CHECK(tasks.front().settings.files_from.front().path == "inputs/make-it");
}

TEST_CASE("results and files of many stages fit a task's launch", "[jobs][batch]") {
  GraphWorld world;
  std::vector<StageSpec> stages;
  StageSpec last = stage_of("last", 1);
  for (int i = 0; i < 100; ++i) {
    stages.push_back(stage_of("s" + std::to_string(i), 1));
    last.after.push_back(stages.back().name);
  }
  stages.push_back(last);
  world.submit_batch(stages);
  for (const std::string& id : world.commit_placed("a1")) {
    TaskStatus status{.task = TaskId(id), .state = TaskState::finished, .at = world.wall};
    status.data = Bytes(std::string(4096, 'x'));
    world.apply(EndTask{{jobs_framework(), status.task}, status});
  }
  world.place();
  const auto tasks = world.placed();
  REQUIRE(tasks.size() == 1);
  CHECK(tasks.front().command.environment.contains("CLUSTER_RESULT_S0"));
  CHECK(rules::size_of(tasks.front().command) < 300'000);

  for (StageSpec& stage : stages) stage.instances = 11;
  for (StageSpec& stage : stages) stage.settings.outputs = {"file"};
  CHECK_THAT(problem_of(job_of("k", JobKind::batch, stages)),
             Contains("gets the outputs of 1100 tasks"));
}

TEST_CASE("an array runs a limited number of tasks at a time", "[jobs][batch]") {
  GraphWorld world;
  StageSpec many = stage_of("many", 5000);
  many.settings.array = "10-50000:10";
  many.settings.running_max = 3;
  REQUIRE(*count_array(many.settings.array) == 5000);
  world.submit_batch({many});
  std::vector<TaskSpec> tasks = world.placed();
  REQUIRE(tasks.size() == 3);
  CHECK(tasks[1].command.environment.at("CLUSTER_INPUT") == "20");
  CHECK(world.core->pending(world.now).total == 5000);
  CHECK_THAT(world.core->pending(world.now).rows.back().why, Contains("running_max"));

  std::size_t done = 0;
  while (!tasks.empty()) {
    CHECK(tasks.size() <= 3);
    for (const TaskSpec& task : tasks) REQUIRE(world.commit_launch(task, "a1"));
    for (const TaskSpec& task : tasks) world.finish(task.id.value());
    done += tasks.size();
    world.place();
    tasks = world.placed();
  }
  CHECK(done == 5000);
  CHECK(world.state_of("j") == JobState::succeeded);
}

TEST_CASE("agents get the tasks of a large array in streaks, and equally many", "[jobs][batch]") {
  GraphWorld world;
  world.add_agent("a2", "cpus:1000;mem:100000");
  world.set_free("a2", amount("cpus:1000;mem:100000"), all_needs());
  StageSpec many = stage_of("many", 5000, "cpus:0.1");
  many.settings.array = "1-5000";
  int each = 10;
  SECTION("without a limit") {
    world.submit_batch({many});
    const std::vector<JobLaunch>& launches = world.effects.launches;
    CHECK(launches.at(0).agent == launches.at(63).agent);
    CHECK(launches.at(0).agent != launches.at(64).agent);
    each = 2500;
  }
  SECTION("with running_max") {
    many.settings.running_max = 20;
    world.submit_batch({many});
  }
  SECTION("with a quota") {
    many.settings.role = "eng";
    world.allocator->set_quota("eng", {.guarantee = {}, .limit = {{"cpus", Scalar::whole(2)}}});
    world.submit_batch({many});
  }
  CHECK(world.placed_on() == std::map<std::string, int>{{"a1", each}, {"a2", each}});
}

TEST_CASE("a new leader continues an array", "[jobs][batch]") {
  GraphWorld world;
  StageSpec many = stage_of("many", 600);
  many.settings.array = "1-600";
  many.settings.running_max = 100;
  world.submit_batch({many});
  auto first = world.commit_placed("a1");
  REQUIRE(first.size() == 100);
  for (std::size_t i = 0; i < 50; ++i) world.finish(first[i]);

  world.lead();
  world.set_free("a1", amount("cpus:900;mem:100000"), all_needs());
  world.place();
  CHECK(world.placed_ids().size() == 50);
}

TEST_CASE("a new leader stops the tasks of a stage that has ended", "[jobs][batch]") {
  GraphWorld world;
  StageSpec slow = stage_of("slow", 1);
  slow.settings.keep_going = true;
  world.submit_batch({slow, stage_of("other", 1)});
  REQUIRE(world.commit_placed("a1").size() == 2);
  world.apply(FailJob{.job = JobId("j"), .stage = "slow", .reason = "too slow", .at = world.wall});

  world.lead();
  const auto kills = world.take<KillCall>();
  REQUIRE(kills.size() == 1);
  CHECK(kills.front().task == TaskId("j.slow.0.1"));
}

TEST_CASE("a job may be forgotten as soon as it has ended", "[jobs][batch]") {
  GraphWorld world(9);  // This format forgets jobs by the times of their ends.
  world.submit_batch({stage_of("work", 1)});
  world.commit_placed("a1");
  for (std::size_t i = 0; i < RegistryLimits{}.ended_jobs_kept; ++i) {
    const std::string id = "k" + std::to_string(i);
    world.submit(job_of(id, JobKind::batch, {stage_of("main", 1)}));
    world.apply(StopJob{JobId(id), "enough", world.wall});
  }
  // The clock of its agent is late, so it seems to have ended before all others.
  const TaskStatus status{.task = TaskId("j.work.0.1"),
                          .state = TaskState::finished,
                          .at = world.wall - std::chrono::hours(1)};
  world.apply(EndTask{{jobs_framework(), status.task}, status});
  CHECK(world.state.find(JobId("j")) == nullptr);
  CHECK(world.core->pending(world.now).total == 0);
}

TEST_CASE("a failed task is tried again after the pause that its stage names", "[jobs][batch]") {
  GraphWorld world;
  StageSpec work = stage_of("work", 1);
  work.attempts_max = 4;
  work.settings.retry_delay = std::chrono::minutes(1);
  work.settings.retry_delay_max = std::chrono::seconds(90);
  world.submit_batch({work});
  const auto next_after = [&](std::chrono::seconds time) {
    world.pass(time - std::chrono::seconds(1));
    CHECK(world.placed_ids().empty());
    world.pass(std::chrono::seconds(1));
    return world.commit_placed("a1").size();
  };
  world.fail(world.commit_placed("a1").at(0));
  CHECK(next_after(std::chrono::seconds(60)) == 1);
  world.fail("j.work.0.2");
  CHECK(next_after(std::chrono::seconds(90)) == 1);
}

TEST_CASE("time limits fail stages and jobs", "[jobs][batch]") {
  GraphWorld world;
  StageSpec slow = stage_of("slow", 1);
  slow.settings.stage_time_max = std::chrono::minutes(5);
  slow.settings.keep_going = true;
  QueuedTimeLimits limits(world.state);
  JobSpec job = job_of("j", JobKind::batch, {slow, stage_of("other", 1)});
  job.settings.job_time_max = std::chrono::hours(1);
  const auto apply = [&](const ClusterCommand& command) { limits.on(world.apply(command)); };
  apply(SubmitJob{job, world.wall});
  const auto due = [&] { return limits.take_due({.now = world.now, .wall = world.wall}); };
  CHECK(due().empty());

  world.place();
  for (const TaskSpec& task : world.placed()) {
    apply(LaunchTask{{.key = {jobs_framework(), task.id},
                      .agent = AgentId("a1"),
                      .resources = task.resources,
                      .job = task.job,
                      .launched_at = world.wall}});
  }
  world.wall += std::chrono::minutes(4);
  CHECK(due().empty());
  world.wall += std::chrono::minutes(1);
  const auto stage = due();
  REQUIRE(stage.size() == 1);
  CHECK(stage.front().stage == "slow");
  CHECK_THAT(stage.front().reason, Contains("longer than 5m"));
  apply(stage.front());

  world.wall += std::chrono::hours(1);
  const auto whole = due();
  REQUIRE(whole.size() == 1);
  CHECK(whole.front().stage.empty());
  apply(whole.front());
  world.wall += std::chrono::hours(1);
  CHECK(due().empty());
}

TEST_CASE("a job that is being stopped has no time limits", "[jobs][batch]") {
  GraphWorld world;
  StageSpec slow = stage_of("slow", 1);
  slow.settings.stage_time_max = std::chrono::minutes(5);
  world.submit_batch({slow});
  REQUIRE(world.commit_placed("a1").size() == 1);
  world.apply(StopJob{JobId("j"), "enough", world.wall});
  QueuedTimeLimits limits(world.state);
  world.wall += std::chrono::hours(1);
  CHECK(limits.take_due({.now = world.now, .wall = world.wall}).empty());
}

}  // namespace cluster::jobs
