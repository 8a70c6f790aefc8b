// Tests that small jobs fill the time before a large one can start, and do not delay it.
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using Catch::Contains;
using std::chrono::minutes;
using std::chrono::seconds;

struct BackfillWorld : JobWorld {
  BackfillWorld() {
    add_agent("a", "cpus:4");
    set_free("a", amount("cpus:4"), all_needs());
  }

  void submit_batch(const std::string& id, const char* need, TaskSettings settings = {},
                    std::uint32_t instances = 1) {
    StageSpec stage = stage_of("main", instances, need);
    stage.settings = std::move(settings);
    submit(job_of(id, JobKind::batch, {stage}));
    start();
  }
  void start() {
    place();
    for (const JobLaunch& launch : std::exchange(effects.launches, {})) {
      REQUIRE(commit_launch(launch.task, launch.agent.value()));
    }
  }
  void wait(Duration time) {
    pass(time);
    start();
  }
  bool runs(const std::string& job) const { return state.launched_tasks(JobId(job)) > 0; }
  std::string why_waits(const std::string& job) {
    const PendingInstances pending = core->pending(now, JobId(job));
    return pending.rows.empty() ? "" : pending.rows.front().why;
  }
};

}  // namespace

TEST_CASE("only tasks that end in time start before an important one that waits",
          "[jobs][backfill]") {
  BackfillWorld world;
  world.submit_batch("first", "cpus:3",
                     {.time_max = minutes(60), .task_class = TaskClass::production});
  world.submit_batch("large", "cpus:4", {.task_class = TaskClass::production});
  CHECK_FALSE(world.runs("large"));
  CHECK_THAT(world.why_waits("large"),
             Contains("starts at the latest at 20") && Contains("when first.main.0.1 ends on a"));
  world.submit_batch("endless", "cpus:1");
  world.submit_batch("late", "cpus:1", {.time_max = minutes(90)});
  CHECK_FALSE(world.runs("endless"));
  CHECK_FALSE(world.runs("late"));
  CHECK_THAT(world.why_waits("late"), Contains("held for a larger job"));
  world.submit_batch("short", "cpus:1", {.time_max = minutes(30)});
  CHECK(world.runs("short"));

  world.finish("first.main.0.1");
  world.finish("short.main.0.1");
  world.start();
  CHECK(world.runs("large"));
  world.finish("large.main.0.1");
  world.start();
  CHECK(world.runs("endless"));
}

TEST_CASE("a large job does not starve while small ones without known ends keep coming",
          "[jobs][backfill]") {
  BackfillWorld world;
  for (int i = 0; i < 4; ++i) world.submit_batch("small-" + std::to_string(i), "cpus:1");
  world.submit_batch("large", "cpus:4", {.task_class = TaskClass::batch});
  int number = 4;
  // One of them ends and another one comes, again and again.
  while (!world.runs("large") && number < 40) {
    const std::string ended = "small-" + std::to_string(number - 4);
    if (world.runs(ended)) world.finish(ended + ".main.0.1");
    world.submit_batch("small-" + std::to_string(number++), "cpus:1");
    world.wait(minutes(1));
  }
  CHECK(world.runs("large"));
  CHECK(number > 8);  // It had to wait for some time first.
}

TEST_CASE("a gang holds the room that it needs, and frameworks get no offers of it",
          "[jobs][backfill][gangs]") {
  BackfillWorld world;
  world.add_agent("b", "cpus:4");
  world.set_free("b", amount("cpus:4"), all_needs());
  world.submit_batch("first", "cpus:4", {.time_max = minutes(10)});
  world.submit_batch("gang", "cpus:2", {.gang = true}, 4);
  CHECK_FALSE(world.runs("gang"));
  world.allocator->add_framework(FrameworkId("f"), "*");
  CHECK(world.allocator->allocate(world.now).empty());
  world.submit_batch("small", "cpus:2");
  CHECK_FALSE(world.runs("small"));

  world.apply(StopJob{JobId("gang"), "", world.wall});
  world.wait(seconds(10));
  CHECK(world.runs("small"));
  CHECK(world.allocator->allocate(world.now).size() == 1);
}

TEST_CASE("rounds skip the jobs that fit only into held room", "[jobs][backfill]") {
  BackfillWorld world;
  world.submit_batch("first", "cpus:3", {.time_max = minutes(10)});
  world.submit_batch("gang", "cpus:2", {.gang = true}, 2);
  for (int i = 0; i < 50; ++i) world.submit_batch("small" + std::to_string(i), "cpus:1");
  const std::uint64_t visited = world.core->visited_jobs();

  world.start();
  world.start();
  CHECK(world.core->visited_jobs() - visited <= 2);

  world.apply(StopJob{JobId("gang"), "", world.wall});
  world.start();
  CHECK(world.runs("small0"));
}

TEST_CASE("services start where room is held for a batch without a class", "[jobs][backfill]") {
  BackfillWorld world;
  world.submit_batch("first", "cpus:3");
  world.submit_batch("large", "cpus:3", {.gang = true});
  world.wait(minutes(6));
  world.submit_batch("small", "cpus:1");
  CHECK_FALSE(world.runs("small"));
  world.submit(job_of("web", JobKind::service, {stage_of("main", 1, "cpus:1")}));
  world.start();
  CHECK(world.runs("web"));
}

TEST_CASE("no room is held for a job without a class while no task ends", "[jobs][backfill]") {
  BackfillWorld world;
  world.submit_batch("first", "cpus:3");
  world.submit_batch("large", "cpus:4");
  world.wait(minutes(60));
  world.submit_batch("small", "cpus:1");
  CHECK(world.runs("small"));
}

TEST_CASE("jobs that wait for a long time cause few rounds", "[jobs][backfill]") {
  BackfillWorld world;
  world.submit_batch("first", "cpus:4");
  for (int i = 0; i < 10; ++i) {
    world.submit_batch("next-" + std::to_string(i), "cpus:4", {.gang = true});
    world.wait(seconds(1));
  }
  world.wait(minutes(5) - seconds(10));
  CHECK_THAT(world.why_waits("next-0"), Contains("where no others start"));
  CHECK(world.core->deadline() >= world.now + seconds(9));
}

}  // namespace cluster::jobs
