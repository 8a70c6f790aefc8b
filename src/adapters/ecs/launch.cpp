#include "adapters/ecs/launch.hpp"

#include <algorithm>
#include <utility>

#include "adapters/ecs/definition/fields.hpp"
#include "adapters/ecs/definition/placement.hpp"
#include "api/model/colocation.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"
#include "cluster/rules.hpp"
#include "formats/ecs_records/ecs_records.hpp"

namespace cluster::ecs {
namespace {

void add_container_defaults(Json& container, bool is_bridge) {
  container.emplace("cpu", 0);
  container.emplace("essential", true);
  for (const char* list :
       {"portMappings", "environment", "mountPoints", "volumesFrom", "systemControls"})
    container[list] = list_in(container, list);
  for (Json& port : container["portMappings"]) {
    port.emplace("protocol", "tcp");
    port.emplace("hostPort", is_bridge ? Json(0) : field_in(port, "containerPort"));
  }
  if (!field_in(container, "healthCheck").is_object()) return;
  container["healthCheck"].emplace("interval", 30);
  container["healthCheck"].emplace("timeout", 5);
  container["healthCheck"].emplace("retries", 3);
}

bool uses_bridge(const Json& definition) {
  return text_in(definition, "networkMode").empty() ||
         text_in(definition, "networkMode") == "bridge";
}

// The conversion validates the result.
Json with_overrides(Json definition, ObjectReader& parameters) {
  const auto replace = [](ObjectReader& in, Json& target, std::string_view names) {
    for (const std::string& name : split<std::string>(names, " ", EmptyFields::drop)) {
      if (const Json* value = in.take(name)) target[name] = *value;
    }
    in.finish();
  };
  ObjectReader in(parameters, "overrides");
  in.each("containerOverrides", [&](const Json& item, const std::string& at) {
    ObjectReader one(item, at, in.findings());
    const std::string name = one.text("name");
    for (Json& container : definition["containerDefinitions"]) {
      if (name.empty() || text_in(container, "name") != name) continue;
      container["environment"] = list_in(container, "environment");
      one.each("environment", [&](const Json& variable, const std::string&) {
        container["environment"].push_back(variable);
      });
      return replace(one, container, "command cpu memory memoryReservation resourceRequirements");
    }
    one.fatal("name", "is no container of the task definition");
  });
  replace(in, definition, "cpu memory taskRoleArn executionRoleArn ephemeralStorage");
  return definition;
}

ConvertedDefinition convert_registered(const Json& definition, Findings& findings) {
  return convert_definition(current_definition(definition), "/taskDefinition", findings);
}

// Tasks go to the data of their shared volumes, unless they must run on different or given agents.
void follow_shared_volumes(ObjectReader& in, StageSpec& stage) {
  TaskSettings& settings = stage.settings;
  const auto volume =
      std::ranges::find(settings.volumes, VolumeKind::persistent, &VolumeMount::kind);
  const bool has_many = in.number(in.has("serviceName") ? "desiredCount" : "count", 0) > 1;
  if (volume == settings.volumes.end() ||
      (in.has("serviceName") && in.text("schedulingStrategy") == "DAEMON") ||
      std::ranges::count(settings.placement, PlacementOperator::unique, &PlacementRule::rule) > 0)
    return;
  if (in.has("containerInstances") || (has_many && count_ports(stage.resources) > 0)) {
    // Like `unique`, this rule gives each agent its own volume.
    return settings.placement.push_back(
        {.attribute = "agent", .rule = PlacementOperator::at_most, .value = "1"});
  }
  join_colocation_group(settings, volume_group_prefix + volume_named_after(volume->source));
}

// Reads the parameters that tasks and services have in common, and returns `Launch::task`.
Json read_common(const Json& definition, ObjectReader& in, ConvertedDefinition& converted) {
  StageSpec& stage = converted.job.stages.front();
  read_placement(in, stage.settings.placement);
  follow_shared_volumes(in, stage);
  // This also makes each revision a new version of a service.
  stage.command.environment["ECS_TASK_DEFINITION"] =
      last_part(text_in(definition, "taskDefinitionArn"));
  in.skip({"platformVersion", "enableECSManagedTags", "referenceId"});
  if (in.truth("enableExecuteCommand", false))
    in.refuse("enableExecuteCommand", "is not supported: use `cluster exec`");
  ObjectReader network(in, "networkConfiguration");
  ObjectReader vpc(network, "awsvpcConfiguration");
  if (!vpc.texts("securityGroups").empty())
    vpc.refuse("securityGroups",
               "is not supported: only the tasks of one ECS cluster reach each other");
  if (vpc.text("assignPublicIp") == "ENABLED")
    vpc.refuse("assignPublicIp", "is not supported: use the networkMode bridge with a hostPort");
  Json task = pick(definition, "taskDefinitionArn networkMode");
  const std::string type = in.text("launchType", "EC2");
  if (!has_word("EC2 FARGATE EXTERNAL", type))
    in.fatal("launchType", "is EC2, FARGATE or EXTERNAL");
  task["launchType"] = type;
  task["cpu"] = std::to_string(cpu_units(stage.resources));
  task["memory"] = std::to_string(mebibytes(stage.resources));
  for (const Json& defined : list_in(definition, "containerDefinitions")) {
    Json container = pick(defined, "name image");
    container["native"] = converted.containers[text_in(defined, "name")];
    container["checked"] =
        field_in(defined, "healthCheck").is_object() && field_in(defined, "essential") != false;
    container["ports"] = Json::array();
    for (const Json& port : list_in(defined, "portMappings"))
      container["ports"].push_back(pick(port, "containerPort hostPort protocol"));
    for (const TaskContainer& native : stage.settings.containers) {
      if (container["native"] == native.name && native.kind == ContainerKind::init)
        container["condition"] = native.ignore_exit ? "COMPLETE" : "SUCCESS";
    }
    task["containers"].push_back(std::move(container));
  }
  return task;
}

std::uint32_t read_failure_threshold(ObjectReader& breaker, std::uint32_t instances) {
  constexpr std::uint32_t most = 1'000'000;
  ObjectReader in(breaker, "thresholdConfiguration");
  const std::string type =
      read_choice(in, "type", "COUNT BOUNDED_PERCENT UNBOUNDED_PERCENT", "BOUNDED_PERCENT");
  const std::uint64_t value = in.whole("value", 50, most);
  in.finish();
  const auto count = static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(type == "COUNT" ? value : (value * instances + 99) / 100, 1, most));
  return type == "BOUNDED_PERCENT" ? std::clamp(count, 3u, 200u) : count;
}

void read_deployment(ObjectReader& parameters, DeploymentSettings& deployment,
                     std::uint32_t instances) {
  ObjectReader in(parameters, "deploymentConfiguration");
  deployment.healthy_min = in.whole("minimumHealthyPercent", 100, 100);
  const std::uint32_t most = in.whole("maximumPercent", 200, INT32_MAX);
  if (most < 100 || most == deployment.healthy_min)
    in.fatal("maximumPercent", "is at least 100, and more than minimumHealthyPercent");
  deployment.extra_max = std::clamp(most, 100u, 200u) - 100;
  ObjectReader breaker(in, "deploymentCircuitBreaker");
  const bool may_fail = breaker.truth("enable", false);
  deployment.rollback = breaker.truth("rollback", false) && may_fail;
  breaker.skip({"resetOnHealthyTask"});  // All failures of a deployment count.
  const std::uint32_t threshold = read_failure_threshold(breaker, instances);
  deployment.failures_max = may_fail ? threshold : 1'000'000;
  deployment.deadline = std::chrono::hours(24 * 365);
  breaker.finish();
  const std::string strategy = in.text("strategy", "ROLLING");
  if (strategy == "BLUE_GREEN") {
    deployment.kind = DeploymentKind::blue_green;
  } else if (strategy != "ROLLING") {
    in.refuse("strategy", "is not supported: use ROLLING or BLUE_GREEN");
  }
  if (in.number("bakeTimeInMinutes", 0) != 0) in.refuse("bakeTimeInMinutes", not_supported);
  if (ObjectReader(in, "alarms").truth("enable", false)) in.refuse("alarms", not_supported);
  in.finish();
}

}  // namespace

Result<Json> registered_definition(const Json& request) {
  Findings findings;
  const ConvertedDefinition converted = convert_definition(request, "", findings);
  if (auto valid = check_findings(findings); !valid) return valid.error();
  if (auto valid = check_findings(converted.objections); !valid) return valid.error();
  if (auto valid = service_of(converted).normalized(); !valid) return valid.error();
  Json definition = pick(request, definition_fields.groups.front().names);
  definition.update(pick(
      request, "requiresCompatibilities executionRoleArn ephemeralStorage enableFaultInjection"));
  definition["family"] = converted.job.name;
  for (const char* list : {"volumes", "placementConstraints", "requiresAttributes"})
    definition[list] = list_in(definition, list);
  if (!text_in(field_in(request, "runtimePlatform"), "cpuArchitecture").empty())
    definition["requiresAttributes"].push_back({{"name", "ecs.cpu-architecture"}});
  definition["compatibilities"] =
      Json::array({"EC2", text_in(request, "networkMode") == "awsvpc" ? "FARGATE" : "EXTERNAL"});
  const Resources& size = converted.job.stages.front().resources;
  for (const auto& [name, amount] :
       {std::pair("cpu", cpu_units(size)), std::pair("memory", mebibytes(size))}) {
    if (field_in(request, name).is_number() ||
        text_in(request, name).find_first_not_of("0123456789") != std::string::npos)
      definition[name] = std::to_string(amount);
  }
  for (Json& container : definition["containerDefinitions"])
    add_container_defaults(container, uses_bridge(request));
  return definition;
}

Launch task_launch(const Json& registered, ObjectReader& in) {
  const Json definition = with_overrides(registered, in);
  ConvertedDefinition converted = convert_registered(definition, in.findings());
  Json task = read_common(definition, in, converted);
  JobSpec& job = converted.job;
  const std::string group = in.text("group", "family:" + job.name);
  task["group"] = group;
  if (in.has("startedBy")) task["startedBy"] = in.text("startedBy");
  if (const Json* overrides = in.take("overrides")) task["overrides"] = *overrides;
  job.name =
      "ecs-" + label_of(group.starts_with("family:") ? group.substr(group.find(':') + 1) : group);
  TaskSettings& settings = job.stages.front().settings;
  settings.at_most_once = true;
  // Each task is a job, so rules among tasks refer to the name that the jobs of a group share.
  for (PlacementRule& rule : settings.placement) {
    if (rule.rule != PlacementOperator::unique && rule.rule != PlacementOperator::spread) continue;
    rule.rule = PlacementOperator::apart;
    rule.value = job.name;
  }
  return {.job = std::move(job),
          .task = std::move(task),
          .required_volumes = converted.required_volumes};
}

Launch service_launch(const Json& definition, ObjectReader& in) {
  ConvertedDefinition converted = convert_registered(definition, in.findings());
  Json task = read_common(definition, in, converted);
  JobSpec job = service_of(converted);
  job.name = in.text("serviceName");
  if (!is_ecs_name(job.name))
    in.fatal("serviceName", "has 1 to 255 letters, digits, hyphens and underscores");
  task["group"] = "service:" + job.name;
  StageSpec& stage = job.stages.front();
  stage.instances = in.whole("desiredCount", 0, rules::instances_max);
  const std::string strategy = in.text("schedulingStrategy", "REPLICA");
  if (strategy != "REPLICA" && strategy != "DAEMON")
    in.fatal("schedulingStrategy", "is REPLICA or DAEMON");
  job.service_settings.every_agent = strategy == "DAEMON";
  job.service_settings.moves_max = in.text("availabilityZoneRebalancing") == "ENABLED" ? 1 : 0;
  read_deployment(in, job.service_settings.deployment, stage.instances);
  const Duration grace = in.seconds("healthCheckGracePeriodSeconds", 0);
  for (HealthCheck& check : stage.settings.checks) check.grace = std::max(check.grace, grace);
  for (TaskContainer& container : stage.settings.containers) {
    for (HealthCheck& check : container.checks) check.grace = std::max(check.grace, grace);
  }
  if (ObjectReader(in, "deploymentController").text("type", "ECS") != "ECS")
    in.refuse("deploymentController", "is not supported: use the type ECS");
  if (ObjectReader(in, "serviceConnectConfiguration").truth("enabled", false))
    in.refuse("serviceConnectConfiguration", "is not supported: tasks reach a service by its name");
  for (const char* name : {"loadBalancers", "serviceRegistries"}) {
    if (const Json* list = in.take(name); list != nullptr && !list->empty())
      in.refuse(name,
                "is not supported: tasks reach a service by its name, and others at its hostPort");
  }
  return {.job = std::move(job),
          .task = std::move(task),
          .required_volumes = converted.required_volumes};
}

void bind_ports(Launch& launch, const std::string& project, const std::string& seed) {
  NetworkSettings& network = launch.job.stages.front().settings.network;
  if (!uses_bridge(launch.task) ||
      (project == default_project && network.mode == NetworkMode::bridge))
    return;
  network.mode = NetworkMode::cluster;
  for (const PortMapping& port : network.ports) {
    const auto is_same = [&](const PublishedPort& one) {
      return one.target == port.port && one.protocol == port.protocol;
    };
    if (std::ranges::none_of(network.publish, is_same))
      network.publish.push_back({.target = port.port, .protocol = port.protocol});
  }
  network.publish = published_ports_of(project + seed, network);
  for (Json& container : launch.task["containers"]) {
    for (Json& port : container["ports"]) {
      for (const PublishedPort& one : network.publish) {
        if (port["hostPort"] == 0 && port["containerPort"] == one.target &&
            port["protocol"] == one.protocol)
          port["hostPort"] = one.port;
      }
    }
  }
}

}  // namespace cluster::ecs
