// Tests workloads that run on each machine.
#include <string>

#include "tests/catch.hpp"
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {

TEST_CASE("a global Compose service has an instance and a volume on every agent", "[import]") {
  const std::string start =
      "volumes: {data: {}}\nservices:\n  log:\n    image: log\n    volumes: ['data:/data']\n    "
      "deploy: ";

  const Converted global = convert(start + "{mode: global}\n");

  CHECK(global.losses().empty());
  CHECK(global.file("log").service.every_agent);
  CHECK(global.only().settings.placement.empty());
  CHECK(global.only().settings.colocate.empty());
  CHECK(global.only().settings.volumes.at(0).shared);
  for (const char* other :
       {"{mode: global-job}\n", "{mode: global, placement: {max_replicas_per_node: 2}}\n"}) {
    const Converted limited = convert(start + other);
    CHECK_FALSE(limited.file("log").service.every_agent);
    CHECK(limited.says("number of agents"));
  }
}

TEST_CASE("a system job of Nomad runs on every agent", "[import]") {
  const Converted system = convert(R"(job "log" {
  type = "system"
  task "log" {
    driver = "docker"
    config { image = "log" }
  }
})");

  CHECK(system.file("log").service.every_agent);
  CHECK(system.only().settings.placement.empty());
}

}  // namespace cluster::importing
