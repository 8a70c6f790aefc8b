// Tests retries with corrections and a choice of tasks, and batches that are held or throttled.
#include "tests/unit/registry/world.hpp"

namespace cluster::test {
namespace {

// In the stage "map", the input a has succeeded, b has failed, and c and d never ran. The stage
// "sum" follows it, and "side" is independent.
struct FailedSweep : World {
  using enum JobTask::State;

  explicit FailedSweep(std::uint32_t format = 12) {
    apply(RaiseFormat{.format = format, .by = "test"});
    spec.stages[0].settings.inputs = {"a", "b\n.csv", "c", "d"};
    spec.stages[1].after = {"map"};
    apply(SubmitJob{spec, wall(4)});
    run(0, 0, "first");
    apply(end_of(launch_piece(0, 1), TaskState::failed, 50));
    REQUIRE(job().state == JobState::failed);
  }
  void run(std::uint32_t number, std::uint32_t index, const char* result = "") {
    EndTask command = end_of(launch_piece(number, index), TaskState::finished, 50);
    command.status.data = Bytes(std::string(result));
    apply(command);
  }
  RerunJob rerun(std::vector<ChosenTasks> chosen = {}, std::string named = "") const {
    return {spec.id, std::move(named), std::move(chosen), spec, wall(60)};
  }
  std::string refused_launch(std::uint32_t number, std::uint32_t index) {
    return refusal(launch(key("f", "x"), "a1",
                          JobRef{spec.id, number, index, piece(number, index).attempt + 1}));
  }

  JobSpec spec = job_spec("j", {stage("map", 4), stage("sum", 1), stage("side", 1)});
};

}  // namespace

TEST_CASE_METHOD(FailedSweep, "a corrected retry keeps finished results", "[registry][rerun]") {
  CHECK_THAT(job().message, Catch::StartsWith("task 1 (input \"b .csv\") of stage map failed"));
  spec.stages[0].resources.set("mem", Scalar::whole(99));
  spec.stages[0].settings.inputs[1] = "b";

  apply(rerun());

  CHECK(job().spec == spec);
  CHECK(piece(0, 0).output->result.view() == "first");
  for (const std::uint32_t index : {1u, 2u, 3u}) run(0, index);
  run(1, 0);
  run(2, 0);
  CHECK(job().state == JobState::succeeded);
}

TEST_CASE_METHOD(FailedSweep, "a retry runs only the chosen tasks", "[registry][rerun]") {
  apply(rerun({{0, 0, 1}, {0, 2, 1}}));
  CHECK(piece(0, 0).state == succeeded);
  CHECK(piece(0, 1).state == failed);
  CHECK_THAT(refused_launch(0, 3), Catch::Contains("not wanted"));
  CHECK_THAT(refused_launch(2, 0), Catch::Contains("has ended"));
  run(0, 2);
  CHECK(job().state == JobState::failed);
  CHECK_THAT(job().message, Catch::Contains("left out"));

  apply(rerun({{0, 0, 4}}));
  run(0, 1);
  run(0, 3);
  run(1, 0, "total");
  CHECK(job().state == JobState::stopped);

  apply(RetryJob{.job = spec.id, .stage = "", .at = wall(70)});
  run(2, 0);
  CHECK(job().state == JobState::succeeded);
  CHECK(piece(1, 0).output->result.view() == "total");

  apply(rerun({{0, 3, 1}}, "map"));
  CHECK(piece(0, 0).output->result.view() == "first");
  CHECK(piece(0, 3).state == waiting);
  CHECK(piece(1, 0).state == waiting);
  CHECK(piece(2, 0).state == succeeded);
}

TEST_CASE_METHOD(FailedSweep, "tasks that are left out start no handler", "[registry][rerun]") {
  spec.stages[1].settings.when = StageCondition::failed;
  apply(rerun({{0, 1, 1}}));
  run(0, 1);
  CHECK(job().stages[1].outcome == StageRecord::Outcome::skipped);
  CHECK(job().state == JobState::stopped);
}

TEST_CASE("a stage has not begun because a retry left out its tasks", "[registry][rerun]") {
  World world;
  world.apply(RaiseFormat{.format = 12, .by = "test"});
  world.apply(SubmitJob{job_spec("j", {stage("map", 2)}), wall(4)});
  world.apply(StopJob{JobId("j"), "by hand", wall(5)});
  world.apply(RerunJob{.job = JobId("j"), .chosen = {{0, 1, 1}}, .at = wall(6)});
  world.apply(StopJob{JobId("j"), "by hand", wall(7)});
  CHECK(world.job().stages[0].outcome == StageRecord::Outcome::skipped);
}

TEST_CASE_METHOD(FailedSweep, "a retry refuses a choice that cannot run", "[registry][rerun]") {
  CHECK_THAT(refusal(rerun({{0, 0, 1}})), Catch::Contains("have succeeded"));
  CHECK_THAT(refusal(rerun({{1, 0, 1}}, "sum")), Catch::Contains("comes after stage map"));
  for (const ChosenTasks wrong :
       {ChosenTasks{3, 0, 1}, {0, 3, 2}, {0, ~0u, 2}, {0, 3, 0}, {0, 1, 1}})
    CHECK_THAT(refusal(rerun({{0, 1, 1}, wrong})), Catch::Contains("must exist"));
}

TEST_CASE_METHOD(FailedSweep, "a correction never gives a result another meaning",
                 "[registry][rerun]") {
  const auto problem_after = [&](auto edit) {
    RerunJob command = rerun();
    edit(*command.spec);
    return refusal(command);
  };
  CHECK_THAT(problem_after([](JobSpec& j) { j.id = JobId("k"); }), Catch::Contains("id"));
  CHECK_THAT(problem_after([](JobSpec& j) { j.stages.pop_back(); }), Catch::Contains("3 to 2"));
  CHECK_THAT(problem_after([](JobSpec& j) { j.stages[2].name = "x"; }),
             Catch::Contains("side to x"));
  CHECK_THAT(problem_after([](JobSpec& j) { j.stages[2].instances = 2; }),
             Catch::Contains("1 to 2"));
  CHECK_THAT(problem_after([](JobSpec& j) { j.stages[0].settings.role = "b"; }),
             Catch::Contains("role"));

  spec.stages[0].settings.inputs[0] = "z";
  CHECK_THAT(refusal(rerun()), Catch::Contains("its input changed"));
  apply(rerun({}, "map"));
  CHECK(piece(0, 0).output->result.empty());
}

TEST_CASE_METHOD(FailedSweep, "a held or throttled batch refuses launches", "[registry][rerun]") {
  using enum PaceJob::Action;
  CHECK_THAT(refusal(PaceJob{spec.id, hold}), Catch::Contains("has ended"));
  apply(rerun());
  const TaskKey running = launch_piece(0, 1);

  apply(PaceJob{spec.id, hold});
  CHECK_THAT(refused_launch(0, 2), Catch::Contains("held"));
  apply(PaceJob{spec.id, throttle, "map", 1});
  apply(PaceJob{spec.id, resume});
  CHECK_THAT(refused_launch(0, 2), Catch::Contains("running_max"));
  CHECK(job().spec.stages[2].settings.running_max == 0);
  CHECK_THAT(refusal(PaceJob{spec.id, throttle, "mop", 1}), Catch::Contains("no stage mop"));

  apply(PaceJob{spec.id, hold});
  apply(StopJob{spec.id, "by hand", wall(70)});
  apply(end_of(running, TaskState::killed));
  CHECK_FALSE(job().is_held);
}

TEST_CASE("batches keep their messages and their spec before format 12", "[registry][rerun]") {
  FailedSweep world(11);
  CHECK_THAT(world.job().message, Catch::StartsWith("task 1 of stage map failed"));
  CHECK_THAT(world.refusal(world.rerun()), Catch::Contains("upgraded"));
  CHECK_THAT(world.refusal(PaceJob{.job = JobId("j")}), Catch::Contains("upgraded"));
}

}  // namespace cluster::test
