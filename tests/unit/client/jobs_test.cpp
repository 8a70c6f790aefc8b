// Tests the calls of `Client` about jobs and schedules.
#include <filesystem>
#include <fstream>

#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

JobSpec shell_batch(const std::string& name, const std::string& shell) {
  return {.name = name, .stages = {{.command = {.shell = shell}}}};
}

TEST_CASE("each submission is a new job, unless it has an id or a key", "[client][jobs]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.connect();
  JobSpec spec = shell_batch("report", "true");

  const JobHandle first = value_of(client.job_api().submit(spec));
  CHECK(value_of(client.job_api().submit(spec)) != first);
  const ChangeOptions once{.idempotency_key = "monday"};
  const JobHandle keyed = value_of(client.job_api().submit(spec, once));
  CHECK(value_of(cluster.connect().job_api().submit(spec, once)) == keyed);
  spec.id = JobId("mine");
  CHECK(value_of(client.job_api().submit(spec)).id == "mine");
  CHECK(value_of(client.job_api().submit(spec)).id == "mine");
  spec.stages[0].instances = 2;
  CHECK(error_of(client.job_api().submit(spec)).code == Errc::already_exists);
  CHECK(value_of(client.job_api().list()).size() == 4);

  CHECK_THAT(error_of(client.job_api().stop("report")).context, Catch::Contains("several jobs"));
  CHECK(error_of(client.with({.timeout = std::chrono::milliseconds(50)}).job_api().wait(first))
            .code == Errc::timed_out);
  CHECK(error_of(client.job_api().stop(first.id, {.expected_revision = 1})).code == Errc::conflict);
  CHECK(value_of(client.job_api().wait(value_of(client.job_api().stop(first.id)))).state ==
        JobState::stopped);
  for (const char* name : {"", "a/b.1", "reprot", "report-00000000"})
    CHECK(error_of(client.job_api().get(name)).code == Errc::not_found);
}

TEST_CASE("results fail unless all tasks have succeeded", "[client][jobs]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  const JobSpec spec{.name = "half",
                     .stages = {{.name = "a", .command = {.shell = "printf 1 > $CLUSTER_RESULT"}},
                                {.name = "b", .after = {"a"}, .command = {.shell = "false"}}}};
  value_of(client.job_api().wait(value_of(client.job_api().submit(spec))));

  CHECK(error_of(client.job_api().results("half")).code == Errc::not_found);
  CHECK(value_of(client.job_api().results("half", {.stage = "a"})).problem.empty());
  const JobResults part = value_of(client.job_api().results("half", {.allow_missing = true}));
  CHECK(part.results.size() == 1);
  CHECK_THAT(part.problem, Catch::Contains("in stage b, 0 of 1 task"));
}

TEST_CASE("a batch gets its uploads, and yields results, outputs and failures", "[client][jobs]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  std::ofstream(cluster.folder + "/in") << "42";
  std::ofstream(cluster.folder + "/copy.toml")
      << "name = 'copy'\nuploads = ['in']\noutputs = ['out']\n"
         "shell = 'cp in out; cat in > $CLUSTER_RESULT'";
  const JobSpec spec = value_of(JobSpec::read(cluster.folder + "/copy.toml"));

  CHECK(value_of(client.job_api().wait(value_of(client.job_api().submit(spec)))).exit_code == 0);
  CHECK(value_of(client.job_api().results("copy")).results.at(0).result.view() == "42");
  std::ofstream(cluster.folder + "/in") << "changed";
  const JobHandle second = value_of(client.job_api().submit(spec));
  value_of(client.job_api().wait(second));
  const auto stages =
      value_of(client.job_api().download_outputs(second.id, cluster.folder + "/got"));
  CHECK(std::filesystem::file_size(stages.at(0).directory + "/out") == 7);
  CHECK(error_of(client.job_api().download_outputs(second.id, cluster.folder + "/got")).code ==
        Errc::already_exists);

  const JobInfo failed = value_of(client.job_api().wait(value_of(
      client.job_api().submit(shell_batch("flaky", "test $CLUSTER_ATTEMPT = 2 || exit 7")))));
  CHECK(failed.exit_code == 7);
  CHECK(failed.failed_tasks.size() == 1);
  auto steps = client.job_api().watch(value_of(client.job_api().retry("flaky")).id);
  JobState last = JobState::active;
  while (const auto step = value_of(steps.next())) last = step->state;
  CHECK(last == JobState::succeeded);
}

TEST_CASE("a schedule returns its spec, its revision and its runs", "[client][schedules]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.connect();
  JobSpec spec = shell_batch("yearly", "true");
  CHECK(error_of(client.schedule_api().set(spec)).code == Errc::invalid_argument);
  spec.schedule.times = "0 3 29 2 *";
  CHECK_THAT(error_of(client.job_api().submit(spec)).context, Catch::Contains("set_schedule"));

  const ScheduleInfo made = value_of(client.schedule_api().set(spec, {.expected_revision = 0}));
  CHECK(made.spec == value_of(spec.normalized()));
  CHECK(value_of(client.schedule_api().pause("yearly", {.expected_revision = made.revision}))
            .is_paused);
  CHECK(
      error_of(client.schedule_api().resume("yearly", {.expected_revision = made.revision})).code ==
      Errc::conflict);

  const ChangeOptions once{.idempotency_key = "run"};
  const JobHandle run = value_of(client.schedule_api().run("yearly", once));
  CHECK(value_of(client.job_api().spec(run.id)) == made.spec);
  value_of(client.job_api().wait(value_of(client.job_api().stop(run.id))));
  CHECK(value_of(client.schedule_api().run("yearly", once)) == run);
  value_of(client.schedule_api().remove("yearly"));
  CHECK(value_of(client.schedule_api().list()).empty());
}

}  // namespace

}  // namespace cluster::test
