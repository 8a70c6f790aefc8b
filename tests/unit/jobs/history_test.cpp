// Tests which ended jobs the state keeps.
#include "api/model/schedule.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

struct HistoryWorld : JobWorld {
  explicit HistoryWorld(std::uint32_t format) : JobWorld(format) {
    store(job_history_document, "2");
    for (const char* name : {"weekly", "often"}) store(document_of_schedule(name), "{}");
  }
  void store(const std::string& name, const char* value) {
    apply(SetDocument{.name = name, .value = Bytes(value), .replaces = 0, .jobs = {}, .at = wall});
  }
  void add_ended(const std::string& id) {
    submit(job_of(id, JobKind::batch, {stage_of("main", 1)}));
    apply(StopJob{JobId(id), "", wall});
  }
  static std::string run(const std::string& schedule, int number) {
    return schedule + "." + std::to_string(2000 + number) + "0131T020000Z";
  }
  bool has(const std::string& id) const { return state.find(JobId(id)) != nullptr; }
};

}  // namespace

TEST_CASE("a frequent schedule pushes out neither other jobs nor the latest runs of others",
          "[jobs][history]") {
  HistoryWorld world(10);
  const std::string weekly = HistoryWorld::run("weekly", 0);
  world.add_ended(weekly);
  world.add_ended("mine");
  if (GENERATE(false, true)) {
    test::SnapshotText written;
    REQUIRE(world.state.begin_snapshot()(written));
    test::SnapshotText read(written.bytes);
    world.state = *ClusterState::restore(read);
  }
  for (int i = 0; i < 20; ++i) world.add_ended(HistoryWorld::run("often", i));
  CHECK(world.has("mine"));
  CHECK(world.has(HistoryWorld::run("often", 15)));
  CHECK_FALSE(world.has(HistoryWorld::run("often", 14)));

  for (const char* id : {"second", "third"}) world.add_ended(id);
  CHECK_FALSE(world.has("mine"));
  CHECK(world.has(weekly));

  const std::string document = document_of_schedule("weekly");
  world.apply(RemoveDocument{document, world.state.documents().at(document).revision});
  world.add_ended("fourth");
  CHECK_FALSE(world.has(weekly));
}

TEST_CASE("all jobs share one limit before format 10", "[jobs][history]") {
  HistoryWorld world(9);
  world.add_ended(HistoryWorld::run("weekly", 0));
  for (int i = 0; i < 1000; ++i) world.add_ended(HistoryWorld::run("often", i));
  CHECK(world.state.jobs().size() == 1000);
  CHECK_FALSE(world.has(HistoryWorld::run("weekly", 0)));
}

}  // namespace cluster::jobs
