#include "api/model/project_scope.hpp"

#include <string>
#include <vector>

#include "api/wire/spec_codec.hpp"
#include "cluster/project_names.hpp"
#include "tests/catch.hpp"

namespace cluster {
namespace {

TEST_CASE("a spec keeps its meaning when it is stored, printed and read again", "[projects]") {
  const JobSpec stored = qualified(JobSpec::parse(R"(
      name = "web"
      project = "shop"
      kind = "service"
      image = "web"
      depends_on = ["db", "default~ldap", "mail~relay"]
      allow_from = ["front"]
      placement = [{ rule = "near", value = "db" }]
      secrets = [{ name = "tls/key", variable = "KEY" }]
      volumes = [{ kind = "persistent", source = "data", target = "/data" }])")
                                       .value(),
                                   "")
                             .value();

  const TaskSettings& settings = stored.stages.at(0).settings;
  CHECK(stored.name == "shop~web");
  CHECK(stored.service_settings.depends_on ==
        std::vector<std::string>{"shop~db", "ldap", "mail~relay"});
  CHECK(settings.allow_from.at(0) == "shop~front");
  CHECK(settings.placement.at(0).value == "shop~db");
  CHECK(settings.secrets.at(0).name == "shop~tls/key");
  CHECK(settings.volumes.at(0).source == "shop~data");
  CHECK(qualified(JobSpec::parse(unqualified(stored).to_toml()).value(), "shop").value() == stored);
  CHECK_FALSE(qualified(unqualified(stored), "blog"));
}

TEST_CASE("a project's task has the machine's network only if it asks for it", "[projects]") {
  const auto mode_of = [](const std::string& network, const std::string& project) {
    const JobSpec given = JobSpec::parse("shell = 'true'\non_failure = 'true'\n" + network).value();
    const std::string printed = unqualified(qualified(given, project).value()).to_toml();
    const JobSpec job = qualified(JobSpec::parse(printed).value(), "").value();
    CHECK(job.stages.at(1).settings.network.mode == job.stages.at(0).settings.network.mode);
    return job.stages.at(0).settings.network.mode;
  };
  CHECK(mode_of("", "shop") == NetworkMode::cluster);
  CHECK(mode_of("network.ports = ['http=80']", "shop") == NetworkMode::cluster);
  CHECK(mode_of("network.mode = 'host'", "shop") == NetworkMode::host);
  CHECK(mode_of("", "default") == NetworkMode::host);
  CHECK(mode_of("network.ports = ['http=80']", "") == NetworkMode::cluster);
  CHECK(mode_of("network.ports = [{ port = 80, host_port = 31080 }]", "") == NetworkMode::bridge);
}

TEST_CASE("a framework's task cannot claim a project or its data", "[projects]") {
  TaskSpec task{.id = TaskId("t"), .command = {.shell = "true"}};
  task.resources.set("cpus", Scalar::whole(1));
  REQUIRE(wire::problem_of(task).empty());
  SECTION("by its id") { task.id = TaskId("shop~t"); }
  SECTION("by its settings") {
    task.id = TaskId("shop~t");
    task.settings.project = "shop";
  }
  SECTION("by a secret") { task.settings.secrets = {{.name = "shop~pw", .variable = "PW"}}; }
  SECTION("by a volume") {
    task.settings.volumes = {
        {.kind = VolumeKind::persistent, .source = "shop~data", .target = "/data"}};
  }
  CHECK_FALSE(wire::problem_of(task).empty());
}

}  // namespace
}  // namespace cluster
