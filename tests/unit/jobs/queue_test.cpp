// Long queues: the work of a round, and the order in which jobs of several classes start.
#include "api/model/format.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

void submit_queued(JobWorld& world, const std::string& id, std::string_view need,
                   const std::string& role = "", std::uint32_t tasks = 1) {
  StageSpec stage = stage_of("main", tasks, need);
  stage.settings.role = role;
  world.submit(job_of(id, JobKind::batch, {stage}));
}

Ids started_jobs(JobWorld& world) {
  Ids jobs;
  for (const TaskSpec& task : world.placed()) jobs.push_back(task.job->job.value());
  return jobs;
}

}  // namespace

TEST_CASE("a round skips waiting jobs that lack room or quota", "[jobs][queue]") {
  const int length = GENERATE(10, 1000);
  JobWorld world;
  world.apply(RaiseFormat{.format = registry::format_newest()});
  world.add_agent("a", all_of_agent);
  world.allocator->set_quota("eng", {.guarantee = {}, .limit = {{"cpus", Scalar::whole(1)}}});
  for (int i = 0; i < length; ++i) {
    submit_queued(world, "large" + std::to_string(i), "cpus:5");
    submit_queued(world, "limited" + std::to_string(i), "cpus:2", "eng");
  }
  world.offer("a", all_of_agent);
  CHECK(world.core->visited_jobs() == 2);
  CHECK(world.core->pending(world.now, JobId("limited9")).rows.at(0).why.find("eng") !=
        std::string::npos);

  world.allocator->set_quota("eng", {.guarantee = {}, .limit = {{"cpus", Scalar::whole(2)}}});
  world.place();
  CHECK(started_jobs(world) == Ids{"limited0"});

  submit_queued(world, "small", "cpus:1");
  world.place();
  CHECK(started_jobs(world) == Ids{"small"});

  world.add_agent("b", "cpus:10");
  world.offer("b", "cpus:10");
  CHECK(started_jobs(world) == Ids{"large0", "large1"});
  CHECK(world.core->visited_jobs() < 20);
}

TEST_CASE("jobs of different sizes take turns in the order of submission", "[jobs][queue]") {
  JobWorld world;
  world.add_agent("a", "cpus:3");
  world.add_agent("b", "cpus:20");
  submit_queued(world, "one", "cpus:1", "", 2);
  submit_queued(world, "two", "cpus:2", "", 2);
  submit_queued(world, "three", "cpus:1", "", 2);
  submit_queued(world, "four", "cpus:2", "", 2);

  world.offer("a", "cpus:3");
  CHECK(started_jobs(world) == Ids{"one", "two"});

  world.offer("b", "cpus:20");
  CHECK(started_jobs(world) == Ids{"three", "four", "one", "two", "three", "four"});
  CHECK_FALSE(world.core->instances().has_demand());
}

}  // namespace cluster::jobs
