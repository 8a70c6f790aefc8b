#include "base/task/task_needs.hpp"
#include "cluster/task_settings.hpp"
#include "tests/catch.hpp"

namespace cluster {

TEST_CASE("mounts share a target only in different containers", "[base][settings]") {
  const auto problem = [](std::vector<std::string> containers) {
    return problem_of(TaskSettings{
        .image = "a",
        .volumes = {{.source = "/a", .target = "/d", .containers = {"."}},
                    {.source = "/b", .target = "/d", .containers = std::move(containers)}},
        .containers = {{.name = "side"}}});
  };
  CHECK(problem({"side"}).empty());
  CHECK(problem({}).starts_with("two volumes have the target"));
  CHECK(problem({"side", "."}).starts_with("two volumes have the target"));
  CHECK(problem({"other"}).starts_with("volumes[1].containers has \"other\""));
}

TEST_CASE("wrong parts, modes, owners and privileges are named", "[base][settings]") {
  const auto problem = [](VolumeMount mount) {
    mount.target = "/d";
    return problem_of(TaskSettings{.image = "a", .volumes = {mount}});
  };
  using enum VolumeKind;
  for (const char* path : {"/a", "a/../.."})
    CHECK(problem({.kind = persistent, .source = "v", .sub_path = path})
              .starts_with("volumes[0].sub_path"));
  CHECK(problem({.kind = tmpfs, .mode = "1770", .owner = "70:0"}).empty());
  CHECK(problem({.kind = tmpfs, .mode = "rwx"}).starts_with("volumes[0].mode"));
  CHECK(problem({.kind = tmpfs, .owner = "1,size=9g"}).starts_with("volumes[0].owner"));
  CHECK(
      problem_of(TaskSettings{.image = "a", .volume_group = "staff"}).starts_with("volume_group"));
  CHECK(problem_of(TaskSettings{.image = "a", .containers = {{.name = "b", .read_only = true}}})
            .ends_with("add own_privileges = true"));
}

TEST_CASE("exit rules and file owners are checked, and need agents that know them",
          "[base][settings]") {
  const auto problem = [](const TaskContainer& container) {
    return problem_of(TaskSettings{.image = "a", .containers = {container}});
  };
  constexpr Duration minute = std::chrono::minutes(1);
  constexpr ContainerKind init = ContainerKind::init;
  CHECK(problem({.name = "b", .time_max = minute}).starts_with("containers[0].time_max"));
  CHECK(
      problem({.name = "b", .kind = init, .run_min = minute}).starts_with("containers[0].run_min"));
  CHECK(problem({.name = "b", .run_min = minute, .final_codes = {256}}).ends_with("0 to 255"));
  CHECK(
      problem_of(TaskSettings{.restart = {.final_codes = {1}}}).starts_with("restart.final_codes"));
  CHECK(problem_of(TaskSettings{.file_owner = "a b"}).starts_with("file_owner"));

  const auto settings = parse_task_settings(R"({"image": "a", "file_owner": "app",
      "restart": {"restarts_max": 1, "run_min": "5s", "final_codes": [0, 137]},
      "containers": [{"name": "b", "kind": "init", "time_max": "1m"},
                     {"name": "c", "run_min": "1m"}]})");
  REQUIRE(settings);
  CHECK(problem_of(*settings).empty());
  CHECK(needs_of(*settings) == std::vector<std::string>{"containers", "containers.run_min",
                                                        "containers.time_max", "file_owner",
                                                        "image", "restart", "restart.run_min"});
}

}  // namespace cluster
