// Converts the specs of Swarm services, and describes native services as Swarm does.
#include "adapters/docker/swarm/service_conversion.hpp"
#include "adapters/docker/swarm/service_state.hpp"
#include "tests/catch.hpp"

namespace cluster::docker {
namespace {

Result<ConvertedService> convert_patched_service(const std::string& patch,
                                                 const ServiceContext& context = {
                                                     .change = ServiceChange::update}) {
  Json spec = json::parse_json(R"({"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"web"}}})")
                  .value();
  spec.merge_patch(json::parse_json(patch).value());
  const auto complete = complete_service_spec(spec);
  if (!complete) return complete.error();
  auto converted = convert_service(*complete, context);
  if (!converted) return converted;
  const auto valid = converted->job.normalized();
  return valid ? converted : valid.error();
}

TEST_CASE("an update replaces as many tasks at a time as its parallelism says", "[swarm]") {
  const std::uint32_t replicas = GENERATE(2U, 3U, 7U, 99U);
  Json patch = {{"Mode", {{"replicated", {{"Replicas", replicas}}}}},
                {"UpdateConfig", {{"Parallelism", 2}}}};
  const auto deployment = [&] {
    return convert_patched_service(printed(patch)).value().job.service_settings.deployment;
  };

  CHECK((replicas * deployment().healthy_min + 99) / 100 == replicas - 2);
  CHECK(deployment().extra_max == 0);
  patch["UpdateConfig"]["Order"] = "start-first";
  CHECK(deployment().healthy_min == 100);
  CHECK(replicas * deployment().extra_max / 100 == 2);
}

TEST_CASE("a service on an internal network has names there, and still publishes ports",
          "[swarm]") {
  const auto service = convert_patched_service(
      R"({"TaskTemplate":{"Networks":[{"Target":"n","Aliases":["API"]}]},
          "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":8080}]}})",
      {.id = "1", .networks = {{.name = "back", .is_internal = true}}});

  const NetworkSettings& network = service.value().job.stages.front().settings.network;
  CHECK(network.publish == std::vector<PublishedPort>{{.port = 8080, .target = 80}});
  CHECK(network.aliases == std::vector<ServiceAlias>{{"api._back"},
                                                     {"web._back"},
                                                     {"tasks.api._back", {}, true},
                                                     {"tasks.web._back", {}, true}});
}

TEST_CASE("a service reserves its memory reservation, and may grow to its limit", "[swarm]") {
  const auto service = convert_patched_service(R"({"TaskTemplate":{"Resources":{
      "Reservations":{"MemoryBytes":67108864},"Limits":{"MemoryBytes":268435456}}}})");

  const StageSpec& stage = service.value().job.stages.front();
  CHECK(stage.resources.mem() == Scalar::whole(64));
  CHECK(stage.settings.mem_max == 256);
}

TEST_CASE("the labels of a service declare ingress routes", "[swarm]") {
  const auto service = convert_patched_service(
      R"({"Labels":{"cluster.expose.host":"a.test","cluster.expose.port":"80"}})");

  CHECK(service.value().job.service_settings.expose == ExposeSettings{.hosts = {"a.test"}});
  CHECK(service.value().job.stages.front().settings.network.ports.at(0).port == 80);
  CHECK(convert_patched_service(R"({"Labels":{"cluster.expose.hots":"a"}})")
            .error()
            .context.find("hots") != std::string::npos);
}

TEST_CASE("a global job has a stage for each node that its constraints allow", "[swarm]") {
  const std::vector<AgentInfo> agents{{.id = AgentId("a"), .labels = {{"os", "1.2"}}},
                                      {.id = AgentId("b"), .labels = {{"os", "132"}}},
                                      {.id = AgentId("c"), .mode = AgentMode::drained}};
  JobSpec job = convert_patched_service(R"({"Mode":{"GlobalJob":{}},
      "TaskTemplate":{"Placement":{"Constraints":["node.labels.os != 1.2"]}}})",
                                        {.agents = agents})
                    .value()
                    .job;

  spread_over_agents(agents, job);

  REQUIRE(job.stages.size() == 1);
  CHECK(job.stages[0].settings.placement ==
        std::vector<PlacementRule>{{.attribute = "agent", .value = "b"}});
}

TEST_CASE("a constraint on node.role selects the promoted nodes", "[swarm]") {
  const std::vector<AgentInfo> agents{
      {.id = AgentId("manager"), .labels = {{node_role_label, "manager"}}},
      {.id = AgentId("worker")}};
  const std::string role = GENERATE("manager", "worker");
  const std::string patch = R"({"Mode":{"GlobalJob":{}},
      "TaskTemplate":{"Placement":{"Constraints":["node.role==)" +
                            role + "\"]}}}";
  JobSpec job = convert_patched_service(patch, {.agents = agents}).value().job;

  spread_over_agents(agents, job);

  REQUIRE(job.stages.size() == 1);
  CHECK(job.stages[0].settings.placement.front().value == role);
  CHECK(convert_patched_service(patch, {.agents = {agents.back()}}).value().warnings.size() == 1);
}

TEST_CASE("a service is refused instead of losing a restriction", "[swarm]") {
  const auto accepts = [](const std::string& fields) {
    return convert_patched_service(R"({"TaskTemplate":{"ContainerSpec":{)" + fields + "}}}")
        .has_value();
  };
  const auto secret = [](const std::string& mode) {
    return R"("Secrets":[{"SecretID":"s","File":{"Name":"s","UID":"7","Mode":)" + mode + "}}]";
  };
  const auto bind = [](const std::string& flag) {
    return R"("Mounts":[{"Type":"bind","Source":"/a","Target":"/a","BindOptions":{"NonRecursive":)" +
           flag + "}}]";
  };

  CHECK_FALSE(accepts(secret("256")));
  CHECK(accepts(secret("292")));
  CHECK(accepts(secret("256") + R"(,"User":"7")"));
  CHECK_FALSE(accepts(R"("Privileges":{"SELinuxContext":{"Type":"strict_t"}})"));
  CHECK(accepts(R"("Privileges":{"SELinuxContext":{"Disable":true,"Type":""}})"));
  CHECK_FALSE(accepts(bind("true")));
  CHECK(accepts(bind("false")));
}

TEST_CASE("a field of a service that cannot be honoured is named", "[swarm]") {
  for (const auto& [task, field] :
       Labels{{R"({"Runtime":"plugin"})", "TaskTemplate.Runtime"},
              {R"({"Placement":{"Constraints":["node.ip==1"]}})", "node.ip"},
              {R"({"ContainerSpec":{"Env":["A={{.Task.Slot}}"]}})", ".Task.Slot"},
              {R"({"ContainerSpec":{"Mounts":[{"Source":"a~b","Target":"/b"}]}})", "a~b"},
              {R"({"ContainerSpec":{"Mounts":[{"Target":"/b"},{"Target":"/b/"}]}})", "duplicate"},
              {R"({"ContainerSpec":{"Privileges":{"CredentialSpec":{"File":"a"}}}})",
               "CredentialSpec"}}) {
    const auto service = convert_patched_service("{\"TaskTemplate\":" + task + "}");
    CHECK_THAT(service ? "" : service.error().context, Catch::Contains(field));
  }
  CHECK(convert_patched_service(R"({"TaskTemplate":{"LogDriver":{"Name":"gelf"}}})")
            .value()
            .warnings.size() == 1);
}

TEST_CASE("a rollback by the leader restores the spec under a higher version", "[swarm]") {
  ServiceInfo native{.name = "shop~web", .deployment = ServiceDeployment{.from = 1, .to = 2}};
  for (const std::uint32_t number : {1U, 2U}) {
    const Json note = {{"ID", "id"},
                       {"Version", {{"Index", number}}},
                       {"Native", {{"After", number - 1}}},
                       {"Spec", {{"Labels", {{"v", std::to_string(number)}}}}}};
    native.versions.push_back(
        {.number = number, .settings = {.notes = {{swarm_note, printed(note)}}}});
  }
  const auto shown_in = [&](DeploymentState state) {
    native.deployment->state = state;
    const SwarmService service = swarm_service_of(native).value();
    return map_in(service.spec(), "Labels")["v"] + "@" + std::to_string(service.index()) + " " +
           text_in(field_in(service.object, "UpdateStatus"), "State");
  };

  CHECK(shown_in(DeploymentState::running) == "2@2 updating");
  CHECK(shown_in(DeploymentState::failed) == "2@2 paused");
  CHECK(shown_in(DeploymentState::rolled_back) == "1@3 rollback_completed");
}

}  // namespace
}  // namespace cluster::docker
