// Tests how the outputs and failure logs of jobs keep a pool's machine.
#include "api/model/format.hpp"
#include "api/model/job_file_move.hpp"
#include "tests/unit/pools/fixture.hpp"

namespace cluster::pools {

TEST_CASE_METHOD(PoolFixture, "a machine stays until the files of its jobs have moved", "[pools]") {
  const std::vector<AgentFeature> features{{.name = "outputs"}, {.name = feature_job_files}};
  pool.spec.keep_outputs = minutes(5);
  set_pool(pool);
  JobSpec job = batch("night", 1, "cpus:2");
  job.stages[0].settings.outputs = {"out"};
  job.stages[0].attempts_max = 1;
  submit(job);
  run(minutes(2));
  const TaskRecord task = tasks_of("night").at(0);
  live.features[task.agent] = features;
  const TaskState end = GENERATE(TaskState::finished, TaskState::failed);
  simulation().apply(
      EndTask{task.key,
              {.task = task.key.task, .state = end, .agent = task.agent, .at = simulation().now()},
              {}});

  SECTION("beyond keep_outputs, also while the other agent is away") {
    add_agent("own", "cpus:1");
    live.features[AgentId("own")] = features;
    disconnect("own");
    run(minutes(10));
    CHECK_THAT(report(), Contains("of job night, which have yet to move"));
    reconnect("own");
    simulation().apply(MoveJobFiles{task.agent, AgentId("own"), {task.key.task}});
  }
  SECTION("or for keep_outputs if there is no other agent") {
    run(minutes(4));
    CHECK_THAT(report(), Contains("of job night (keep_outputs)"));
  }

  CHECK(cloud.size() == 1);
  run(minutes(4));
  CHECK(cloud.empty());
}

TEST_CASE_METHOD(PoolFixture, "the last machine stays until its outputs are downloaded",
                 "[pools]") {
  simulation().apply(RaiseFormat{registry::format_of_safe_defaults, "test"});
  set_pool(pool);
  JobSpec job = batch("night", 1, "cpus:2");
  job.stages[0].settings.outputs = {"out"};
  submit(job);
  run(minutes(2));
  const TaskRecord task = tasks_of("night").at(0);
  const WallTime ended_at = simulation().now();
  simulation().apply(EndTask{
      task.key,
      {.task = task.key.task, .state = TaskState::finished, .agent = task.agent, .at = ended_at},
      {}});
  // This is the download of another run.
  simulation().apply(NoteDownload{job.id, {{.stage = 0, .ended_at = ended_at - minutes(1)}}});

  run(minutes(90));
  CHECK(cloud.size() == 1);
  CHECK_THAT(report(), Contains("outputs of job night"));

  simulation().apply(NoteDownload{job.id, {{.stage = 0, .ended_at = ended_at}}});
  run(minutes(4));
  CHECK(cloud.empty());
}

}  // namespace cluster::pools
