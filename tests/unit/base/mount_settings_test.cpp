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

}  // namespace cluster
