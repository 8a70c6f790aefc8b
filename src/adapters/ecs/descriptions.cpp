#include "adapters/ecs/descriptions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/project_names.hpp"
#include "formats/ecs_records/ecs_records.hpp"

namespace cluster::ecs {
namespace {

std::string last_status(const TaskInfo& task) {
  if (is_terminal(task.state)) return "STOPPED";
  if (task.state == TaskState::killing) return "STOPPING";
  return task.state == TaskState::running ? "RUNNING" : "PENDING";
}

bool is_checked(const Json& container) { return field_in(container, "checked") == true; }

// The command of a service has a liveness check. All other checks make up the task's readiness.
std::string container_health(const Json& container, const TaskInfo& task, const Json& fixed) {
  if (!is_checked(container)) return "UNKNOWN";
  const std::string name = text_in(container, "native");
  if (task.detail.values.contains("check") &&
      (task.detail.value("container") == name || field_in(container, "reportsAllChecks") == true))
    return "UNHEALTHY";
  const bool has_liveness = name.empty() && text_in(fixed, "group").starts_with("service:");
  if (has_liveness && task.healthy == false) return "UNHEALTHY";
  return (has_liveness ? task.healthy : task.ready) == true ? "HEALTHY" : "UNKNOWN";
}

std::string task_health(const TaskInfo& task, const Json& fixed) {
  std::set<std::string> all;
  for (const Json& container : list_in(fixed, "containers")) {
    if (is_checked(container)) all.insert(container_health(container, task, fixed));
  }
  if (all.contains("UNHEALTHY")) return "UNHEALTHY";
  return all.size() == 1 ? *all.begin() : "UNKNOWN";
}

// True if an init container has ended the task. That of a HEALTHY condition is not in `fixed`.
bool has_failed_dependency(const TaskInfo& task, const Json& fixed) {
  const Json containers = list_in(fixed, "containers");
  return task.reason == "container_failed" &&
         std::none_of(containers.begin(), containers.end(), [&](const Json& one) {
           return text_in(one, "native") == task.detail.value("container") &&
                  !one.contains("condition");
         });
}

Json attachment_json(const TaskInfo& task) {
  Json details = Json::array();
  if (!task.address.empty())
    details.push_back({{"name", "privateIPv4Address"}, {"value", task.address}});
  const char* status =
      task.state == TaskState::running || is_stopping(task) ? "ATTACHED" : "PRECREATED";
  return {{"id", task.id},
          {"type", "ElasticNetworkInterface"},
          {"status", is_terminal(task.state) ? "DELETED" : status},
          {"details", details}};
}

// The task's exit status is that of the container that has ended it.
bool has_ended_task(const Json& container, const TaskInfo& task) {
  const std::string name = text_in(container, "native");
  return task.reason == "container_failed" ? task.detail.value("container") == name : name.empty();
}

Json container_json(const Json& fixed, const TaskInfo& task) {
  Json container = pick(fixed, "name image");
  container["lastStatus"] = task.state == TaskState::killing ? "RUNNING" : last_status(task);
  container["runtimeId"] = task.id;
  container["networkInterfaces"] = Json::array();
  if (!task.address.empty())
    container["networkInterfaces"].push_back(
        {{"attachmentId", task.id}, {"privateIpv4Address", task.address}});
  const bool has_run = task.state == TaskState::running ||
                       (task.exit && task.exit->signal == 0 && task.reason.empty());
  if (has_run && fixed.contains("condition")) container["lastStatus"] = "STOPPED";
  if (has_run && text_in(fixed, "condition") == "SUCCESS") container["exitCode"] = 0;
  if (!is_terminal(task.state) || !has_ended_task(fixed, task)) return container;
  if (task.exit)
    container["exitCode"] = task.exit->signal != 0 ? 128 + task.exit->signal : task.exit->code;
  if (task.state != TaskState::killed && !task.reason.empty())
    container["reason"] =
        (task.reason == "memory_limit" ? "OutOfMemoryError: " : "") + task.message;
  return container;
}

void add_end(Json& json, const TaskInfo& task, const Json& fixed) {
  const auto set = [&](const char* code, const std::string& reason) {
    json["stopCode"] = code;
    json["stoppedReason"] = reason.empty() ? "Task stopped by the cluster" : reason;
  };
  if (fixed.contains("stoppedReason")) {
    set("UserInitiated", text_in(fixed, "stoppedReason"));
  } else if (task.state == TaskState::lost || task.reason == "evicted") {
    set("TerminationNotice", task.message);
  } else if (task.state == TaskState::killed || task.state == TaskState::killing) {
    set(text_in(fixed, "group").starts_with("service:") ? "ServiceSchedulerInitiated"
                                                        : "UserInitiated",
        task.message);
  } else if (task.exit && !has_failed_dependency(task, fixed)) {
    set("EssentialContainerExited", "Essential container in task exited");
  } else {
    set("TaskFailedToStart", task.message);
  }
  json["desiredStatus"] = "STOPPED";
  if (!is_terminal(task.state)) return;
  for (const char* time : {"stoppingAt", "stoppedAt", "executionStoppedAt"})
    json[time] = seconds_of(task.updated_at);
}

DeploymentState state_of(const ServiceInfo& service, const ServiceVersion& version) {
  return service.deployment && service.deployment->to == version.number ? service.deployment->state
                                                                        : version.outcome;
}

bool has_failed(DeploymentState state) {
  return state == DeploymentState::failed || state == DeploymentState::rolling_back ||
         state == DeploymentState::rolled_back;
}

Json deployment_json(const ServiceInfo& service, const ServiceVersion& version,
                     const VersionCount& count) {
  const bool is_primary = &version == primary_version(service);
  const DeploymentState state = state_of(service, version);
  Json json = pick(field_in(note_in(version.settings.notes), "service"),
                   "taskDefinition launchType networkConfiguration platformVersion");
  json.update({{"id", deployment_id(version)},
               {"status", is_primary ? "PRIMARY" : "ACTIVE"},
               {"desiredCount", is_primary ? service.instances : count.wanted},
               {"runningCount", count.running},
               {"pendingCount", count.wanted - std::min(count.wanted, count.running)},
               {"failedTasks", has_failed(state) ? version.settings.deployment.failures_max : 0},
               {"createdAt", seconds_of(version.deployed_at)},
               {"updatedAt", seconds_of(service.deployment ? service.deployment->state_since
                                                           : version.deployed_at)},
               {"rolloutState", state == DeploymentState::succeeded ? "COMPLETED" : "IN_PROGRESS"},
               {"rolloutStateReason",
                fmt::format("ECS deployment {}: {}", deployment_id(version), to_string(state))}});
  if (has_failed(state)) json["rolloutState"] = "FAILED";
  return json;
}

Json resources_json(const Resources& amounts, const Resources& reserved) {
  constexpr std::size_t ports_max = 1000;
  Json ports = Json::array();
  for (const std::uint64_t port : first_ports(reserved, ports_max))
    ports.push_back(std::to_string(port));
  const auto resource = [](const char* name, std::int64_t amount) -> Json {
    return {{"name", name},
            {"type", "INTEGER"},
            {"integerValue", amount},
            {"longValue", 0},
            {"doubleValue", 0.0}};
  };
  Json list =
      Json::array({resource("CPU", cpu_units(amounts)), resource("MEMORY", mebibytes(amounts))});
  for (const char* name : {"PORTS", "PORTS_UDP"}) {
    list.push_back(resource(name, 0));
    list.back().update({{"type", "STRINGSET"}, {"stringSetValue", ports}});
  }
  return list;
}

}  // namespace

Json note_in(const std::map<std::string, std::string>& notes) {
  return notes.contains(ecs_note) ? parse_object(notes.at(ecs_note)) : Json::object();
}

std::string ClusterName::arn(std::string_view kind, const std::string& id) const {
  return fmt::format("arn:aws:ecs:{}:{}:{}/{}{}{}", region, shared_account, kind, name,
                     id.empty() ? "" : "/", id);
}

bool is_stopping(const TaskInfo& task) {
  return is_terminal(task.state) || task.state == TaskState::killing;
}

Json task_json(const ClusterName& cluster, const std::string& id,
               const TaskDescription& description, const Json& stored) {
  const Json fixed = current_task_record(stored);
  const TaskInfo& task = description.info;
  Json json = {{"taskArn", cluster.arn("task", id)},
               {"clusterArn", cluster.arn()},
               {"lastStatus", last_status(task)},
               {"desiredStatus", "RUNNING"},
               {"healthStatus", task_health(task, fixed)},
               {"createdAt", seconds_of(task.launched_at)},
               {"enableExecuteCommand", false},
               {"attachments", Json::array()},
               {"tags", Json::array()},
               {"overrides", {{"containerOverrides", Json::array()}}}};
  json.update(pick(fixed,
                   "taskDefinitionArn launchType cpu memory group startedBy overrides createdAt "
                   "tags desiredStatus"));
  if (text_in(fixed, "networkMode") == "awsvpc")
    json["attachments"].push_back(attachment_json(task));
  if (!task.agent.empty())
    json["containerInstanceArn"] = cluster.arn("container-instance", task.agent);
  // A new leader knows only when the task was launched.
  if (task.state == TaskState::running || (task.exit && !has_failed_dependency(task, fixed)))
    json["startedAt"] = seconds_of(task.launched_at);
  const auto start =
      std::ranges::find(description.history, TaskState::running, &TaskTransition::state);
  if (start != description.history.end()) json["startedAt"] = seconds_of(start->at);
  const bool is_bound =
      task.state == TaskState::running && text_in(fixed, "networkMode") != "awsvpc";
  std::size_t mapped = 0;
  for (const Json& one : list_in(fixed, "containers")) {
    Json container = container_json(one, task);
    container["healthStatus"] = container_health(one, task, fixed);
    container["taskArn"] = json["taskArn"];
    container["containerArn"] = cluster.arn("container", id + "/" + text_in(one, "name"));
    container["networkBindings"] = Json::array();
    for (const Json& port : is_bound ? list_in(one, "ports") : Json::array()) {
      Json binding = pick(port, "containerPort hostPort protocol");
      const auto ports = first_ports(task.resources, ++mapped);
      if (field_in(binding, "hostPort") == 0 && ports.size() == mapped)
        binding["hostPort"] = ports.back();
      binding["bindIP"] = "0.0.0.0";
      container["networkBindings"].push_back(std::move(binding));
    }
    json["containers"].push_back(std::move(container));
  }
  if (is_stopping(task) || fixed.contains("stoppedReason")) add_end(json, task, fixed);
  return json;
}

const ServiceVersion* primary_version(const ServiceInfo& service) {
  std::uint32_t number = service.version;
  if (const auto& deployment = service.deployment;
      deployment && deployment->state != DeploymentState::cancelled) {
    const bool returns =
        has_failed(deployment->state) && deployment->state != DeploymentState::failed;
    number = returns ? deployment->from : deployment->to;
  }
  const auto found = std::ranges::find(service.versions, number, &ServiceVersion::number);
  return found != service.versions.end() && found->settings.notes.contains(ecs_note) ? &*found
                                                                                     : nullptr;
}

// Clients select tasks by this id alone, so it must differ between services.
std::string deployment_id(const ServiceVersion& version) {
  return fmt::format("ecs-svc/{}", unqualified_name(version.job));
}

Json task_of_version(const ServiceVersion& version) {
  Json fixed = object_in(note_in(version.settings.notes), "task");
  fixed["startedBy"] = deployment_id(version);
  return fixed;
}

Json service_json(const ClusterName& cluster, const ServiceInfo& service) {
  const ServiceVersion* primary = primary_version(service);
  CLUSTER_CHECK(primary != nullptr, "only services of ECS are described");
  const Json note = note_in(primary->settings.notes);
  const std::string name(unqualified_name(service.name));
  Json deployments = Json::array();
  std::uint32_t pending = 0;
  for (const ServiceVersion& version : service.versions) {
    const auto found = std::ranges::find(service.counts, version.number, &VersionCount::version);
    const VersionCount count = found == service.counts.end() ? VersionCount() : *found;
    pending += count.wanted - std::min(count.wanted, count.running);
    // Waiters take a single deployment as a finished rollout.
    const bool is_replaced = service.deployment && !has_ended(service.deployment->state) &&
                             service.deployment->from == version.number;
    if (&version != primary && !is_replaced && count.wanted + count.running == 0) continue;
    deployments.insert(&version == primary ? deployments.begin() : deployments.end(),
                       deployment_json(service, version, count));
  }
  Json json = object_in(note, "service");
  json.update(pick(note, "createdAt tags"));
  json.update({{"serviceArn", cluster.arn("service", name)},
               {"serviceName", name},
               {"clusterArn", cluster.arn()},
               {"status", service.is_stopping ? "DRAINING" : "ACTIVE"},
               {"desiredCount", service.is_stopping ? 0 : service.instances},
               {"runningCount", service.running},
               {"pendingCount", pending},
               {"deployments", deployments}});
  for (const char* list : {"events", "loadBalancers", "serviceRegistries", "placementConstraints",
                           "placementStrategy"})
    json[list] = list_in(json, list);
  return json;
}

Json service_deployment_json(const ClusterName& cluster, const ServiceInfo& service,
                             const ServiceVersion& version) {
  static const std::map<DeploymentState, const char*> words{
      {DeploymentState::succeeded, "SUCCESSFUL"},
      {DeploymentState::failed, "STOPPED"},
      {DeploymentState::cancelled, "STOPPED"},
      {DeploymentState::rolling_back, "ROLLBACK_IN_PROGRESS"},
      {DeploymentState::rolled_back, "ROLLBACK_SUCCESSFUL"}};
  const DeploymentState state = state_of(service, version);
  const std::string name(unqualified_name(service.name));
  const std::string id = name + "/" + last_part(deployment_id(version));
  Json json = {{"serviceDeploymentArn", cluster.arn("service-deployment", id)},
               {"serviceArn", cluster.arn("service", name)},
               {"clusterArn", cluster.arn()},
               {"targetServiceRevisionArn", cluster.arn("service-revision", id)},
               {"createdAt", seconds_of(version.deployed_at)},
               {"startedAt", seconds_of(version.deployed_at)},
               {"status", words.contains(state) ? words.at(state) : "IN_PROGRESS"}};
  if (service.deployment && service.deployment->to == version.number)
    json["statusReason"] = service.deployment->message;
  return json;
}

std::string status_of(const AgentInfo& agent) {
  if (agent.state == AgentPresence::gone) return "INACTIVE";
  return agent.mode == AgentMode::active ? "ACTIVE" : "DRAINING";
}

Tags attributes_of(const AgentInfo& agent) {
  Tags all = agent.labels;
  all.insert(agent.attributes.begin(), agent.attributes.end());
  all.emplace("hostname", agent.hostname);
  all.emplace("ecs.os-type", "linux");
  if (all.contains("zone")) all.emplace("ecs.availability-zone", all.at("zone"));
  return all;
}

Json instance_json(const ClusterName& cluster, const AgentInfo& agent) {
  Json json = {{"containerInstanceArn", cluster.arn("container-instance", agent.id.value())},
               {"ec2InstanceId", agent.id.value()},
               {"status", status_of(agent)},
               {"agentConnected", agent.is_connected},
               {"registeredResources", resources_json(agent.total, {})},
               {"remainingResources", resources_json(agent.total - agent.used, agent.used)},
               {"runningTasksCount", agent.tasks},
               {"pendingTasksCount", 0},
               {"registeredAt", seconds_of(agent.since)},
               {"versionInfo", {{"agentVersion", agent.version}}},
               {"attachments", Json::array()},
               {"tags", Json::array()}};
  for (const auto& [name, value] : attributes_of(agent))
    json["attributes"].push_back({{"name", name}, {"value", value}});
  return json;
}

std::string placement_failure(const Resources& needed, std::vector<AgentInfo> agents) {
  std::erase_if(agents, [](const AgentInfo& agent) { return status_of(agent) != "ACTIVE"; });
  if (agents.empty()) return "INACTIVE";
  for (const auto& [name, reason] : {std::pair("mem", "MEMORY"), std::pair("cpus", "CPU"),
                                     std::pair("gpus", "GPU"), std::pair("ports", "PORTS")}) {
    Resources part;
    if (needed.values().contains(name)) part.set(name, needed.values().at(name));
    std::erase_if(
        agents, [&](const AgentInfo& agent) { return !(agent.total - agent.used).contains(part); });
    if (agents.empty()) return std::string("RESOURCE:") + reason;
  }
  const bool is_awaited = std::ranges::any_of(agents, [](const AgentInfo& agent) {
    return !agent.is_connected && agent.state == AgentPresence::registered;
  });
  return is_awaited || std::ranges::none_of(agents, &AgentInfo::is_connected) ? "AGENT"
                                                                              : "ATTRIBUTE";
}

}  // namespace cluster::ecs
