// Services are native ones. Each version keeps its ECS parameters in a note, so a change is one
// step, and a rollback restores them.
#include <fmt/format.h>

#include <fmt/ranges.h>
#include <algorithm>
#include <utility>

#include "adapters/ecs/launch.hpp"
#include "adapters/ecs/operations.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/parse.hpp"
#include "cluster/rules.hpp"
#include "formats/ecs_records/ecs_records.hpp"

namespace cluster::ecs {
namespace {

constexpr std::string_view stored_parameters =
    "serviceName taskDefinition launchType platformVersion schedulingStrategy "
    "deploymentConfiguration deploymentController placementConstraints placementStrategy "
    "networkConfiguration healthCheckGracePeriodSeconds enableECSManagedTags enableExecuteCommand "
    "propagateTags availabilityZoneRebalancing";

Json default_parameters(bool is_daemon) {
  const Json deployment = {{"minimumHealthyPercent", is_daemon ? 0 : 100},
                           {"maximumPercent", is_daemon ? 100 : 200},
                           {"deploymentCircuitBreaker", {{"enable", false}, {"rollback", false}}}};
  return {{"launchType", "EC2"},
          {"schedulingStrategy", "REPLICA"},
          {"deploymentConfiguration", deployment},
          {"deploymentController", {{"type", "ECS"}}},
          {"healthCheckGracePeriodSeconds", 0},
          {"enableECSManagedTags", false},
          {"enableExecuteCommand", false},
          {"propagateTags", "NONE"},
          {"availabilityZoneRebalancing", "DISABLED"}};
}

Result<ServiceInfo> find_service(const EcsCluster& cluster, const std::string& name) {
  const Error unknown{Errc::not_found, "Service not found."};
  if (!is_ecs_name(name)) return unknown;
  auto service = cluster.client.service_api().get(name).get();
  if (service && primary_version(*service) == nullptr) return unknown;
  return service;
}

Result<Json> service_response(const EcsCluster& cluster, const std::string& name) {
  const auto service = describe_service(cluster, name);
  if (!service) return service_error(service.error());
  return Json{{"service", *service}};
}

// Returns the service's record without what belongs to an earlier service of this name.
Result<Stored> record_of_service(const EcsCluster& cluster, const Json& service) {
  auto record = load(*cluster.records, "service/" + text_in(service, "serviceName"));
  if (record && field_in(record->value, "createdAt") != field_in(service, "createdAt"))
    record->value = pick(service, "createdAt");
  return record;
}

Result<Json> events_of(const EcsCluster& cluster, const std::string& name, const Json& service) {
  const auto history =
      cluster.client.monitoring_api().event_history({.service = name, .limit = 100}).get();
  if (!history) return history.error();
  Json events = Json::array();
  for (const RecordedEvent& event : history->events) {
    if (field_in(service, "createdAt") > seconds_of(event.last_at)) continue;
    const std::string text =
        event.kind == "deployment_succeeded" ? "has reached a steady state." : event.message;
    const Json one = {{"id", event.id},
                      {"createdAt", seconds_of(event.at)},
                      {"message", fmt::format("(service {}) {}", name, text)}};
    events.insert(events.begin(), one);
  }
  return events;
}

// Adds an event while an instance waits because it fits on no agent.
void add_placement_event(const EcsCluster& cluster, const ServiceInfo& service, Json& json) {
  if (service.is_stopping || json["pendingCount"] == 0) return;
  const ServiceVersion& version = *primary_version(service);
  const auto job = cluster.client.job_api().get(version.job, {.tasks = true}).get();
  const auto is_unplaced = [](const JobTaskInfo& one) {
    return one.state == JobTaskState::waiting && one.failures == 0 && one.retired_at == WallTime();
  };
  if (!job || job->stages.empty() || std::ranges::none_of(job->stages.front().tasks, is_unplaced))
    return;
  const auto why = cluster.client.job_api().why(version.job).get();
  if (!why || why->changes.empty()) return;  // It waits only for the scheduler.
  const Json event = {
      {"id", deployment_id(version) + "/unplaced"},
      {"createdAt", json["events"].empty() ? json["createdAt"] : json["events"][0]["createdAt"]},
      {"message", fmt::format("(service {}) was unable to place a task because no container "
                              "instance met all of its requirements. Reason: {}.",
                              text_in(json, "serviceName"), fmt::join(why->reasons, "; "))}};
  json["events"].insert(json["events"].begin(), event);
}

// True if the service must leave the agent of its volumes to get a second set of host ports.
bool must_spread(const EcsCluster& cluster, const std::string& name) {
  const auto job = cluster.client.service_api().spec(name).get();
  if (!job) return false;
  const StageSpec& stage = job->stages.front();
  return !stage.settings.colocate.empty() && stage.settings.network.mode == NetworkMode::host &&
         count_ports(stage.resources) > 0;
}

// Deploys the parameters in `note` with the request's changes, if the service has this revision.
Result<void> deploy_parameters(const Call& call, const EcsCluster& cluster, Json note,
                               std::uint64_t revision) {
  Json parameters = object_in(note, "service");
  const std::string before = text_in(parameters, "taskDefinition");
  parameters.merge_patch(call.request);
  Findings findings;
  ObjectReader in(parameters, "", findings);
  in.skip({"cluster", "service", "clientToken", "tags", "forceNewDeployment"});
  const auto found = find_definition(call, in.text("taskDefinition"));
  if (!found) return found.error();
  const std::string arn = text_in(found->definition(), "taskDefinitionArn");
  if (arn != before && text_in(found->definition(), "status") != "ACTIVE")
    return invalid("TaskDefinition is inactive");
  // After a migration, the same ARN may name somebody else's definition.
  const Json registered = field_in(found->definition(), "registeredAt");
  if (!call.request.contains("taskDefinition") && note.contains("registeredAt") &&
      note["registeredAt"] != registered)
    return invalid(arn + " is no longer the service's task definition; specify taskDefinition");
  note["registeredAt"] = registered;
  Launch launch = service_launch(found->definition(), in);
  const std::string source =
      read_choice(in, "propagateTags", "TASK_DEFINITION SERVICE NONE", "NONE");
  if (source != "NONE")
    launch.task["tags"] = list_in(source == "SERVICE" ? note : found->record.value, "tags");
  in.finish();
  if (auto valid = check_findings(findings); !valid) return valid;
  if (auto admitted = admit_launch(cluster, launch); !admitted) return admitted;
  bind_ports(launch, cluster.project.name, launch.job.name);
  note["service"] = pick(parameters, stored_parameters);
  note["service"]["taskDefinition"] = arn;
  note["task"] = launch.task;
  if (note.contains("forced"))
    launch.job.stages.front().command.environment["ECS_DEPLOYMENT"] = text_in(note, "forced");
  launch.job.service_settings.notes[ecs_note] = printed(note);
  const auto deployed =
      cluster.client.service_api().deploy(launch.job, {.expected_revision = revision}).get();
  return deployed ? Result<void>() : deployed.error();
}

}  // namespace

Error service_error(const Error& error) {
  return error.code == Errc::not_found ? fault("ServiceNotFoundException", "Service not found.")
                                       : error;
}

Result<Json> describe_service(const EcsCluster& cluster, const std::string& name) {
  const auto service = find_service(cluster, name);
  if (!service) {
    if (service.error().code != Errc::not_found || !is_ecs_name(name)) return service.error();
    const auto record = load(*cluster.records, "service/" + name);
    if (!record) return record.error();
    if (!record->value.contains("deleted")) return service.error();
    return object_in(record->value, "deleted");
  }
  Json json = service_json(cluster, *service);
  const auto record = record_of_service(cluster, json);
  if (!record) return record.error();
  json.update(pick(record->value, "tags"));
  auto events = events_of(cluster, name, json);
  if (!events) return events;
  json["events"] = *std::move(events);
  add_noted_events(note_in(primary_version(*service)->settings.notes), name, json);
  add_placement_event(cluster, *service, json);
  return json;
}

Result<Json> describe_services(const Call& call) {
  return describe_all(call, "services", "service", 10, describe_service);
}

Result<Json> create_service(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::string name = call.in.text("serviceName");
  if (!is_ecs_name(name))
    return invalid("serviceName has 1 to 255 letters, digits, hyphens and underscores");
  Json note = {{"service", default_parameters(call.in.text("schedulingStrategy") == "DAEMON")},
               {"tags", json_of(read_tags(call.in))},
               {"createdAt", seconds_of(call.now)},
               {"request",
                call.in.has("clientToken") ? sha256_hex(printed(call.request)) : call.invocation}};
  if (auto valid = check_findings(call.in.findings()); !valid) return valid.error();
  if (!call.in.has("desiredCount") && call.in.text("schedulingStrategy") != "DAEMON")
    return invalid("DesiredCount is missing.");
  const auto known = cluster->client.service_api().get(name).get();
  if (known) {
    if (known->is_stopping) return invalid("Unable to Start a service that is still Draining.");
    const ServiceVersion* version = primary_version(*known);
    if (version == nullptr ||
        text_in(note_in(version->settings.notes), "request") != text_in(note, "request"))
      return invalid("Creation of service was not idempotent.");
  } else if (known.error().code != Errc::not_found) {
    return known.error();
  } else if (auto deployed = deploy_parameters(call, *cluster, note, 0); !deployed) {
    return deployed.error();
  }
  return service_response(*cluster, name);
}

Result<Json> update_service(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::string name = last_part(call.in.text("service"));
  const auto shown = describe_service(*cluster, name);
  if (!shown) return service_error(shown.error());
  if (text_in(*shown, "status") != "ACTIVE")
    return fault("ServiceNotActiveException", "Service was not ACTIVE.");
  const auto service = find_service(*cluster, name);
  if (!service) return service_error(service.error());
  const std::uint32_t count =
      call.in.whole("desiredCount", service->instances, rules::instances_max);
  const bool is_forced = call.in.truth("forceNewDeployment", false);
  if (!pick(call.request, "serviceName schedulingStrategy").empty())
    return invalid("serviceName and schedulingStrategy cannot change");
  if (auto valid = check_findings(call.in.findings()); !valid) return valid.error();
  if (is_forced || (count > 1 && service->instances <= 1 && must_spread(*cluster, name)) ||
      pick(call.request, "cluster service desiredCount forceNewDeployment") != call.request) {
    Json note = note_in(primary_version(*service)->settings.notes);
    note["service"] = object_in(note, "service");
    note["service"].update({{"serviceName", name}, {"desiredCount", count}});
    note["tags"] = list_in(*shown, "tags");
    if (is_forced) note["forced"] = call.invocation.substr(0, 16);
    if (auto deployed = deploy_parameters(call, *cluster, note, service->revision); !deployed)
      return deployed.error();
  } else if (count != service->instances) {
    if (auto scaled = cluster->client.service_api().scale(name, count, call.once(name)).get();
        !scaled)
      return scaled.error();
  }
  return service_response(*cluster, name);
}

Result<Json> delete_service(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::string name = last_part(call.in.text("service"));
  const bool is_forced = call.in.truth("force", false);
  if (auto valid = call.validate(); !valid) return valid.error();
  const auto service = find_service(*cluster, name);
  if (!service && service.error().code != Errc::not_found) return service.error();
  if (!service || service->is_stopping) return service_response(*cluster, name);
  if (service->instances > 0 && !is_forced && !primary_version(*service)->settings.every_agent)
    return invalid("The service cannot be stopped while it is scaled above 0.");
  // Waiters need the service and its tasks after the masters have removed it.
  Json last = service_json(*cluster, *service);
  auto record = record_of_service(*cluster, last);
  if (!record) return record.error();
  last.update({{"status", "DRAINING"}, {"desiredCount", 0}});
  record->value["deleted"] = last;
  record->value["deleted"].update({{"status", "INACTIVE"},
                                   {"runningCount", 0},
                                   {"pendingCount", 0},
                                   {"deployments", Json::array()}});
  for (const ServiceVersion& version : service->versions)
    record->value["versions"][version.job] = task_of_version(version);
  if (auto saved = save(*cluster->records, *record, call.now); !saved) return saved.error();
  if (auto removed = cluster->client.service_api().remove(name, call.once(name)).get(); !removed)
    return removed.error();
  return Json{{"service", last}};
}

Result<Json> list_services(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const auto services = cluster->client.service_api().list().get();
  if (!services) return services.error();
  const std::string type =
      read_choice(call.in, "launchType", "EC2 FARGATE EXTERNAL MANAGED_INSTANCES");
  const std::string strategy = read_choice(call.in, "schedulingStrategy", "REPLICA DAEMON");
  std::map<std::string, Json> arns;
  for (const ServiceInfo& service : *services) {
    if (service.is_stopping || primary_version(service) == nullptr) continue;
    const Json json = service_json(*cluster, service);
    if ((type.empty() || type == text_in(json, "launchType")) &&
        (strategy.empty() || strategy == text_in(json, "schedulingStrategy")))
      arns[service.name] = field_in(json, "serviceArn");
  }
  return page(call.in, "serviceArns", arns, {.size = 10});
}

Result<Json> list_service_deployments(const Call& call) {
  const std::vector<std::string> path =
      split<std::string>(call.in.text("service"), "/", EmptyFields::drop);
  const auto cluster = open_cluster(call, call.in.text("cluster", path.size() == 3 ? path[1] : ""));
  if (!cluster) return cluster.error();
  const auto service = find_service(*cluster, path.empty() ? "" : path.back());
  if (!service) return service_error(service.error());
  const std::vector<std::string> states = call.in.texts("status");
  ObjectReader created(call.in, "createdAt");
  std::map<std::string, Json> deployments;
  for (const ServiceVersion& version : service->versions) {
    const Json json = service_deployment_json(*cluster, *service, version);
    const double at = seconds_of(version.deployed_at);
    if (at < created.number("after", at) || at > created.number("before", at)) continue;
    if (states.empty() || std::ranges::count(states, text_in(json, "status")) > 0)
      deployments[fmt::format("{:010}", version.number)] = json;
  }
  return page(call.in, "serviceDeployments", deployments, {.size = 20, .is_descending = true});
}

Result<Json> describe_service_deployments(const Call& call) {
  const std::vector<std::string> arns = call.names("serviceDeploymentArns", 20);
  if (auto valid = call.validate(); !valid) return valid.error();
  Json response = {{"serviceDeployments", Json::array()}, {"failures", Json::array()}};
  for (const std::string& arn : arns) {
    const std::vector<std::string> path = split<std::string>(arn, "/", EmptyFields::drop);
    if (path.size() != 4) return invalid(arn + " is not the ARN of a service deployment");
    const auto cluster = open_cluster(call, path[1]);
    if (!cluster) return cluster.error();
    const auto service = find_service(*cluster, path[2]);
    if (!service) return service_error(service.error());
    const auto version = std::ranges::find(
        service->versions, qualified_name(cluster->project.name, path[3]), &ServiceVersion::job);
    if (version == service->versions.end()) {
      response["failures"].push_back(failure(arn));
      continue;
    }
    Json json = service_deployment_json(*cluster, *service, *version);
    json["targetServiceRevision"] = {{"arn", text_in(json, "targetServiceRevisionArn")}};
    json.erase("targetServiceRevisionArn");
    response["serviceDeployments"].push_back(std::move(json));
  }
  return response;
}

}  // namespace cluster::ecs
