// Tests that listing and launching tasks costs the same however large their jobs are.
#include <ctime>

#include "master/jobs/pending.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {

TEST_CASE("the cost of a task does not depend on the number of inputs", "[jobs][pending]") {
  const auto cost_with = [](std::uint32_t inputs) {
    JobWorld world;
    world.add_agent("a", "cpus:500");
    StageSpec stage = stage_of("main", inputs);
    stage.settings.inputs.assign(inputs, std::string(50, 'x'));
    world.submit(job_of("j", JobKind::batch, {stage}));
    const std::clock_t begun = std::clock();
    CHECK(world.core->pending(world.now).total == inputs);
    world.offer("a", "cpus:500");
    CHECK(world.placed().size() == 500);
    return std::clock() - begun;
  };
  CHECK(cost_with(50'000) < 5 * cost_with(1'000) + CLOCKS_PER_SEC / 20);
}

TEST_CASE("a job that a query names is explained however many others wait", "[jobs][pending]") {
  JobWorld world;
  for (int i = 0; i < 250; ++i) world.add_agent("a" + std::to_string(i), "cpus:1");
  for (int i = 2; i <= 250; ++i) {
    const std::string number = std::to_string(i);
    world.submit(job_of("j" + number, JobKind::batch, {stage_of("main", 1, "cpus:" + number)}));
  }
  CHECK_THAT(world.core->pending(world.now).rows.back().why, Catch::Contains("`cluster why j250`"));
  for (const std::string name : {"j250", "j250.main.0.1"}) {
    const PendingInstances pending = world.core->pending(world.now, {}, 10, {}, {}, {name});
    CHECK(pending.total == 249);
    CHECK_THAT(pending.rows.at(0).why, Catch::Contains("needs cpus:250"));
  }
}

TEST_CASE("a long queue is listed in short steps, while it changes", "[jobs][pending]") {
  JobWorld world;
  for (int i = 10; i < 35; ++i)
    world.submit(job_of("j" + std::to_string(i), JobKind::batch, {stage_of("main", 100)}));
  PendingListing listing{.rows_max = 10'000, .named = {"j34"}};

  CHECK_FALSE(world.core->continue_listing(world.now, listing));
  CHECK(listing.result.rows.size() == 1000);
  for (const char* job : {"j18", "j19"}) world.apply(StopJob{.job = JobId(job)});
  CHECK_FALSE(world.core->continue_listing(world.now, listing));
  CHECK(world.core->continue_listing(world.now, listing));

  std::set<TaskKey> keys;
  for (const wire::TaskRow& row : listing.result.rows) keys.insert(row.key);
  CHECK(keys.size() == 2400);
  CHECK(listing.result.rows.size() == 2400);
}

}  // namespace cluster::jobs
