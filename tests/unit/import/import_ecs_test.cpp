#include "tests/unit/import/imported.hpp"

namespace cluster::importing {

TEST_CASE("the containers of a task definition start in the order of their dependencies",
          "[import][ecs]") {
  const Converted result = convert(R"({"taskDefinition": {"family": "shop", "revision": 3,
    "volumes": [{"name": "data", "host": {"sourcePath": "/srv"}}, {"name": "scratch"}],
    "containerDefinitions": [
      {"name": "migrate", "image": "m", "memory": 8, "essential": false,
       "dependsOn": [{"containerName": "db", "condition": "HEALTHY"}]},
      {"name": "db", "image": "d", "memory": 16, "healthCheck": {"command": ["CMD", "ready"]},
       "mountPoints": [{"sourceVolume": "data", "containerPath": "/data"},
                       {"sourceVolume": "scratch", "containerPath": "/scratch"}]},
      {"name": "web", "image": "w", "memory": 32, "cpu": 512, "links": ["db:sql"],
       "entryPoint": ["run"], "command": ["fast"], "logConfiguration": {"logDriver": "awslogs"},
       "portMappings": [{"containerPort": 80, "hostPort": 8080}],
       "secrets": [{"name": "KEY", "valueFrom": "arn:aws:ssm:us-east-1:1:parameter/shop/key"}],
       "dependsOn": [{"containerName": "migrate", "condition": "COMPLETE"}]}]}})");

  const TaskSettings& settings = result.only().settings;
  Lines names;
  for (const TaskContainer& one : settings.containers) names.push_back(one.name);
  REQUIRE(names == Lines{"db", "db-healthy", "migrate"});
  CHECK(settings.containers.back().ignore_exit);
  CHECK(result.file("shop").job.kind == JobKind::service);
  CHECK(result.only().command.argv == Lines{"run", "fast"});
  CHECK(result.only().resources.to_string() == "cpus:0.5;mem:56");
  CHECK(settings.network.publish.at(0).port == 8080);
  CHECK(settings.network.hosts.at("sql") == "127.0.0.1");
  CHECK(settings.secrets.at(0).name == "shop/key");
  CHECK(settings.volumes.size() == 2);
  CHECK(settings.volumes.at(0).containers == Lines{"db", "db-healthy"});
  CHECK(result.losses().empty());
  CHECK(result.says("logDriver is awslogs, which has no effect"));
}

TEST_CASE("containers of ECS share the mounts that they ask for, and no port", "[import][ecs]") {
  const auto pair = [](const std::string& first, const std::string& second) {
    return convert(R"({"family": "f", "memory": "64", "volumes": [{"name": "v"}],
      "containerDefinitions": [{"name": "a", "image": "i", )" +
                   first + R"(}, {"name": "b", "image": "i", )" + second + "}]}");
  };
  const std::string from = R"("volumesFrom": [{"sourceContainer": "a", "readOnly": true}])";
  const std::string port = R"("portMappings": [{"containerPort": 80}])";

  const Converted shared =
      pair(R"("mountPoints": [{"sourceVolume": "v", "containerPath": "/v"}])", from);
  CHECK_FALSE(shared.only().settings.volumes.at(0).read_only);
  CHECK(shared.only().settings.volumes.at(1).read_only);
  CHECK(shared.only().settings.volumes.at(1).containers == Lines{"b"});
  CHECK(shared.says("gives only the mountPoints of a"));
  CHECK(pair(port, from).says("the VOLUMEs of an image cannot be shared"));
  CHECK(pair(port, port).says("containerPort is also that of another container"));
}

TEST_CASE("a task definition without ports is a batch, and its mistakes are named",
          "[import][ecs]") {
  const Converted result = convert(R"({"family": "a", "containerDefinitions": [{"name": "b",
    "image": "c", "dependsOn": [{"containerName": "d", "condition": "START"}]}]})");
  CHECK(result.file("a").job.kind == JobKind::batch);
  CHECK(result.says("memory is missing"));
  CHECK(result.says("dependsOn has a cycle or an unknown container"));
}

}  // namespace cluster::importing
