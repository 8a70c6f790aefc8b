// Services whose instances write to persistent volumes.
#include <set>
#include <string>

#include "master/controllers/services/core.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using Action = wire::ServiceAction;
using std::chrono::milliseconds;

struct DatabaseWorld : ServiceWorld {
  static JobSpec database(const std::string& command, std::uint32_t instances,
                          const VolumeMount& volume = {}) {
    JobSpec spec = job("db", command, instances);
    spec.stages.front().settings.volumes = {{.kind = VolumeKind::persistent,
                                             .source = "data",
                                             .target = "/data",
                                             .read_only = volume.read_only,
                                             .shared = volume.shared}};
    return spec;
  }
  std::set<std::uint32_t> running_versions() const {
    std::set<std::uint32_t> versions;
    for (const auto& [id, process] : running) {
      versions.insert(
          state.find(state.find(TaskKey{jobs_framework(), id})->job->job)->spec.version);
    }
    return versions;
  }
  // Returns true if two versions had running instances at the same time.
  bool overlaps(int steps) {
    bool has_overlapped = false;
    for (int i = 0; i < steps; ++i) {
      step();
      has_overlapped = has_overlapped || running_versions().size() > 1;
    }
    return has_overlapped;
  }
};

ServiceSettings of_kind(const std::string& kind) {
  ServiceSettings settings;
  DeploymentSettings& deployment = settings.deployment;
  if (kind.starts_with("blue_green")) deployment.kind = DeploymentKind::blue_green;
  if (kind.starts_with("batches")) deployment.batches = {"1", "50%"};
  deployment.is_manual = kind.ends_with("manual");
  if (kind == "many extra") deployment.extra_max = 100;
  return settings;
}

}  // namespace

TEST_CASE("versions that write to the same persistent volume never run together") {
  const std::string kind = GENERATE("rolling", "many extra", "batches", "batches, manual",
                                    "blue_green", "blue_green, manual");
  INFO(kind);
  DatabaseWorld world;
  world.stop_delay = GENERATE(milliseconds(0), milliseconds(700));
  const ServiceSettings settings = of_kind(kind);
  REQUIRE(world.deploy(world.database("one", 3), settings).empty());
  world.run(40);
  REQUIRE(world.ready("db", 1) == 3);

  REQUIRE(world.deploy(world.database("two", 3), settings).empty());
  CHECK_FALSE(world.overlaps(60));
  if (settings.deployment.is_manual) {  // The old version serves until somebody agrees.
    CHECK(world.deployment("db") == DeploymentState::waiting);
    CHECK(world.ready("db", 1) == 3);
    REQUIRE(world.change("db", Action::promote).empty());
    CHECK_FALSE(world.overlaps(60));
  }
  CHECK(world.deployment("db") == DeploymentState::succeeded);
  CHECK(world.ready("db", 2) == 3);

  REQUIRE(world.change("db", Action::rollback).empty());
  CHECK_FALSE(world.overlaps(60));
  CHECK(world.ready("db", 1) == 3);
}

TEST_CASE("a version that fails ends before the one with the same volume comes back") {
  DatabaseWorld world;
  const ServiceSettings settings = of_kind(GENERATE("rolling", "blue_green"));
  REQUIRE(world.deploy(world.database("one", 2), settings).empty());
  world.run(40);
  REQUIRE(world.deploy(world.database("fail", 2), settings).empty());
  CHECK_FALSE(world.overlaps(150));
  CHECK(world.deployment("db") == DeploymentState::rolled_back);
  CHECK(world.ready("db", 1) == 2);
}

TEST_CASE("a deployment in place keeps all but one of the instances that write to a volume") {
  DatabaseWorld world;
  const ServiceSettings settings{
      .deployment = {.healthy_min = 66, .extra_max = 0, .in_place = true}};
  REQUIRE(world.deploy(world.database("one", 3), settings).empty());
  world.run(40);
  const std::string command = GENERATE("two", "fail");

  REQUIRE(world.deploy(world.database(command, 3), settings).empty());
  for (int i = 0; i < 200; ++i) {
    world.step();
    REQUIRE(world.running.size() >= 2);
    REQUIRE(world.running.size() <= 3);
  }

  CHECK(world.ready("db", command == "two" ? 2 : 1) == 3);
}

TEST_CASE("a paused deployment does not bring back the old version beside the new one") {
  DatabaseWorld world;
  REQUIRE(world.deploy(world.database("one", 2)).empty());
  world.run(40);
  REQUIRE(world.deploy(world.database("slow", 2)).empty());
  const int steps = GENERATE(0, 1, 2, 3, 4, 8);
  CHECK_FALSE(world.overlaps(steps));
  REQUIRE(world.change("db", Action::pause).empty());
  CHECK_FALSE(world.overlaps(40));
  CHECK(world.running_versions().size() == 1);
  REQUIRE(world.change("db", Action::resume).empty());
  CHECK_FALSE(world.overlaps(60));
  CHECK(world.ready("db", 2) == 2);
}

TEST_CASE("a batch is not skipped while instances of an earlier version with a volume end") {
  DatabaseWorld world;
  REQUIRE(world.deploy(world.database("one", 3)).empty());
  world.run(40);
  world.stop_delay = milliseconds(1000);
  REQUIRE(world.deploy(world.job("db", "two", 3), of_kind("blue_green")).empty());
  for (int i = 0; i < 10 && world.service("db").current != 2; ++i) world.step();
  REQUIRE(world.service("db").current == 2);

  ServiceSettings settings = of_kind("batches");
  settings.deployment.pause = std::chrono::seconds(1);
  REQUIRE(world.deploy(world.job("db", "three", 3), settings).empty());
  REQUIRE(world.running_versions() == std::set<std::uint32_t>{1});
  for (int i = 0; i < 60 && world.deployment("db") == DeploymentState::running; ++i) {
    world.step();
    const std::set<std::uint32_t> versions = world.running_versions();
    CHECK((versions.size() <= 1 || !versions.contains(1)));
  }
  CHECK(world.deployment("db") == DeploymentState::pausing);
  CHECK(world.ready("db", 3) == 1);
  world.run(100);
  CHECK(world.deployment("db") == DeploymentState::succeeded);
  CHECK(world.ready("db", 3) == 3);
}

TEST_CASE("versions may run together if they share the volume or only read it") {
  const VolumeMount volume = GENERATE(VolumeMount{.shared = true}, VolumeMount{.read_only = true});
  DatabaseWorld world;
  REQUIRE(world.deploy(world.database("one", 2, volume)).empty());
  world.run(40);
  REQUIRE(world.deploy(world.database("slow", 2, volume)).empty());
  for (int i = 0; i < 60; ++i) {
    world.step();
    CHECK(world.ready("db") >= 2);
  }
  CHECK(world.ready("db", 2) == 2);
}

}  // namespace cluster::services
