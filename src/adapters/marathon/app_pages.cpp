// Pages about apps, pods and their tasks.
#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "adapters/marathon/pages.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/mesos/task_message.hpp"
#include "api/lists/text.hpp"
#include "base/task/app_task_id.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::marathon {
namespace {

constexpr std::size_t shown_ports_max = 1000;  // For one task.

using operators::iso_text;

// The values that Marathon assumes where a definition says nothing.
const Json& default_fields() {
  static const Json fields = {
      {"acceptedResourceRoles", Json::array({"*"})},
      {"backoffFactor", 1.15},
      {"backoffSeconds", 1},
      {"constraints", Json::array()},
      {"cpus", 1},
      {"dependencies", Json::array()},
      {"disk", 0},
      {"env", Json::object()},
      {"executor", ""},
      {"fetch", Json::array()},
      {"gpus", 0},
      {"healthChecks", Json::array()},
      {"killSelection", "YOUNGEST_FIRST"},
      {"labels", Json::object()},
      {"maxLaunchDelaySeconds", 300},
      {"mem", 128},
      {"readinessChecks", Json::array()},
      {"requirePorts", false},
      {"secrets", Json::object()},
      {"unreachableStrategy", {{"expungeAfterSeconds", 0}, {"inactiveAfterSeconds", 0}}},
      {"upgradeStrategy", {{"maximumOverCapacity", 1}, {"minimumHealthCapacity", 1}}},
  };
  return fields;
}

struct Counts {
  std::uint32_t staged = 0, running = 0, healthy = 0, unhealthy = 0;

  void add(const TaskStatus& status) {
    const bool is_running = status.state == TaskState::running;
    staged += status.state == TaskState::staging || status.state == TaskState::starting ? 1 : 0;
    running += is_running ? 1 : 0;
    healthy += is_running && status.healthy == true ? 1 : 0;
    unhealthy += is_running && status.healthy == false ? 1 : 0;
  }
  Json json() const {
    return {
        {"staged", staged}, {"running", running}, {"healthy", healthy}, {"unhealthy", unhealthy}};
  }
};

Counts counts_of(const App& app) {
  Counts counts;
  for (const wire::TaskRow* task : app.tasks) counts.add(task->status);
  return counts;
}

Json addresses_of(const std::string& host) {
  if (host.empty()) return Json::array();
  const char* protocol = host.find(':') == std::string::npos ? "IPv4" : "IPv6";
  return Json::array({{{"ipAddress", host}, {"protocol", protocol}}});
}

std::optional<Json> last_failure(const Reading& reading, const App& app) {
  const auto has_failed = [](const TaskStatus& status) {
    return status.state == TaskState::failed || status.state == TaskState::lost ||
           status.state == TaskState::error || status.state == TaskState::dropped;
  };
  const TaskHistory& history = reading.view().state.history;
  for (auto task = history.rbegin(); task != history.rend(); ++task) {
    if (!task->job || !has_failed(task->status)) continue;
    const auto& versions = app.row->record.versions;
    const auto version = std::ranges::find(versions, task->job->job.value(), &ServiceVersion::job);
    if (version == versions.end()) continue;
    std::string host;
    for (const auto& [id, agent] : reading.view().state.agents) {
      if (id == task->agent) host = gateway::reachable_hostname(agent);
    }
    return Json{{"appId", app.id},
                {"host", host},
                {"message", mesos::message_of(task->status)},
                {"slaveId", task->agent.value()},
                {"state", state_text(task->status.state)},
                {"taskId", app_task_id(task->key.task)},
                {"timestamp", iso_text(task->status.at)},
                {"version", version_of(*version)}};
  }
  return std::nullopt;
}

// The version whose job runs the task.
std::string version_of_task(const App& app, const wire::TaskRow& task) {
  const auto& versions = app.row->record.versions;
  const auto version = std::ranges::find(versions, task.job->job.value(), &ServiceVersion::job);
  return version_of(version == versions.end() ? *app.version : *version);
}

std::vector<std::uint64_t> ports_of_task(const App& app, const wire::TaskRow& task) {
  const StageSpec& stage = app.jobs.at(task.job->job)->spec.stages.front();
  return mapped_ports(task.resources, stage.settings.network, shown_ports_max);
}

// Traefik routes to every running task, whatever its checks say. So a task that is not ready yet is
// shown as starting while others can serve.
TaskState shown_state(const App& app, const wire::TaskRow& task) {
  const TaskStatus& status = task.status;
  const bool has_failed =
      status.healthy == false || (status.ready == false && app.activity == Activity::none);
  const bool is_starting = status.state == TaskState::running && !has_failed &&
                           !app.ready.empty() && !app.ready.contains(&task);
  return is_starting ? TaskState::starting : status.state;
}

// As with Marathon, there are results only during a deployment.
Json readiness_results(const App& app, const Json& checks) {
  Json results = Json::array();
  for (const Json& check : checks) {
    const Json name = check.contains("name") ? check["name"] : Json("readinessCheck");
    for (const wire::TaskRow* task : app.tasks) {
      results.push_back({{"name", name},
                         {"taskId", app_task_id(task->key.task)},
                         {"ready", app.ready.contains(task)}});
    }
  }
  return results;
}

Json statistics_of(const App& app) {
  Counts all, latest, outdated;
  for (const wire::TaskRow* task : app.tasks) {
    const bool is_latest = task->job->job.value() == app.version->job;
    all.add(task->status);
    (is_latest ? latest : outdated).add(task->status);
  }
  const auto stats = [](const Counts& counts) {
    return Json{{"stats", {{"counts", counts.json()}}}};
  };
  return {{"totalSummary", stats(all)},
          {"withLatestConfig", stats(latest)},
          {"withOutdatedConfig", stats(outdated)},
          {"startedAfterLastScaling", stats(latest)}};
}

}  // namespace

std::string state_text(TaskState state) { return "TASK_" + upper_case(to_string(state)); }

Json task_place(const TaskRecord& task, const NetworkSettings& network, const AgentRecord* agent) {
  return {{"ipAddresses", addresses_of(agent == nullptr ? "" : agent->endpoint.host)},
          {"ports", mapped_ports(*task.resources, network, shown_ports_max)}};
}

Parts read_parts(const std::vector<std::string>& embed) {
  Parts parts;
  for (const std::string& name : embed) {
    const bool is_all = name.ends_with(".failures");  // The old name of three parts together.
    parts.counts |= name.ends_with(".counts") || name.ends_with(".deployments") || is_all;
    parts.tasks |= name.ends_with(".tasks") || is_all;
    parts.failure |= name.ends_with(".lastTaskFailure") || is_all;
    parts.readiness |= name.ends_with(".readiness");
    parts.statistics |= name.ends_with(".taskStats");
  }
  return parts;
}

std::vector<std::uint32_t> service_ports(const Json& definition) {
  std::vector<std::uint32_t> ports;
  const auto add = [&](const Json& list, const char* field) {
    if (!list.is_array()) return;
    for (const Json& one : list) {
      const Json port = one.is_object() ? one.value(field, Json(0)) : one;
      ports.push_back(port.is_number_unsigned() ? port.get<std::uint32_t>() : 0);
    }
  };
  const Json container = definition.value("container", Json::object());
  if (container.is_object() && container.contains("portMappings")) {
    add(container["portMappings"], "servicePort");
  } else if (container.is_object() && container.value("docker", Json()).is_object() &&
             container["docker"].contains("portMappings")) {
    add(container["docker"]["portMappings"], "servicePort");
  }
  if (ports.empty() && definition.contains("portDefinitions")) {
    add(definition["portDefinitions"], "port");
  } else if (ports.empty() && definition.contains("ports")) {
    add(definition["ports"], "port");
  }
  return ports;
}

Json task_page(const App& app, const wire::TaskRow& task) {
  const std::string id = app_task_id(task.key.task);
  const bool is_running = task.status.state == TaskState::running;
  Json page = {{"appId", app.id},
               {"host", task.hostname},
               {"id", id},
               {"ipAddresses", addresses_of(task.agent_endpoint.host)},
               {"localVolumes", Json::array()},
               {"ports", ports_of_task(app, task)},
               {"servicePorts", service_ports(app.definition)},
               {"slaveId", task.agent.value()},
               {"stagedAt", iso_text(task.launched_at)},
               {"state", state_text(shown_state(app, task))},
               {"version", version_of_task(app, task)}};
  if (is_running) page["startedAt"] = iso_text(task.status.at);
  if (is_running && task.status.healthy) {
    page["healthCheckResults"] =
        Json::array({{{"alive", *task.status.healthy},
                      {"consecutiveFailures", *task.status.healthy ? 0 : 1},
                      {"instanceId", id},
                      {"taskId", id}}});
  }
  return page;
}

Json app_page(const Reading& reading, const App& app, const Parts& parts) {
  Json page = default_fields();
  // Clients send the page back, and ["*"] would then exclude the role's reservations.
  if (app.job != nullptr &&
      app.job->spec.stages.front().settings.reserved != ReservedResources::never)
    page.erase("acceptedResourceRoles");
  page.update(app.definition);
  const Json container = page.value("container", Json::object());
  const bool has_old_network = container.is_object() && container.contains("docker") &&
                               container["docker"].contains("network");
  if (!page.contains("networks") && !has_old_network)
    page["networks"] = Json::array({{{"mode", "host"}}});
  const auto& decisions = app.row->record.decisions;
  const std::string version = page["version"];
  const std::string scaled = decisions.empty() ? version : iso_text(decisions.back().at);
  page["versionInfo"] = {{"lastScalingAt", std::max(scaled, version)},
                         {"lastConfigChangeAt", version}};
  if (parts.counts) {
    const Counts counts = counts_of(app);
    page["tasksStaged"] = counts.staged;
    page["tasksRunning"] = counts.running;
    page["tasksHealthy"] = counts.healthy;
    page["tasksUnhealthy"] = counts.unhealthy;
    page["deployments"] = Json::array();
    if (app.activity != Activity::none) page["deployments"].push_back({{"id", app.deployment}});
  }
  if (parts.tasks) {
    page["tasks"] = Json::array();
    for (const wire::TaskRow* task : app.tasks) page["tasks"].push_back(task_page(app, *task));
  }
  if (parts.readiness && app.activity != Activity::none) {
    page["readinessCheckResults"] = readiness_results(app, page["readinessChecks"]);
  }
  if (parts.failure) {
    if (auto failure = last_failure(reading, app)) page["lastTaskFailure"] = *std::move(failure);
  }
  if (parts.statistics) page["taskStats"] = statistics_of(app);
  return page;
}

Json pod_page(const App& app) { return app.definition; }

Json pod_status(const App& app) {
  const bool is_stable = app.activity == Activity::none && app.waiting.empty();
  Json instances = Json::array();
  for (const wire::TaskRow* task : app.tasks) {
    Json containers = Json::array();
    if (app.definition.value("containers", Json()).is_array()) {
      for (const Json& container : app.definition["containers"]) {
        containers.push_back({{"name", container.value("name", Json(""))},
                              {"containerId", app_task_id(task->key.task)},
                              {"status", state_text(task->status.state)}});
      }
    }
    const bool is_running = task->status.state == TaskState::running;
    instances.push_back(
        {{"id", app_task_id(task->key.task)},
         {"status", !is_running                     ? "STAGING"
                    : task->status.healthy == false ? "DEGRADED"
                                                    : "STABLE"},
         {"statusSince", iso_text(task->status.at)},
         {"agentHostname", task->hostname},
         {"agentId", task->agent.value()},
         {"specReference", "/v2/pods" + app.id + "::versions/" + version_of_task(app, *task)},
         {"containers", std::move(containers)}});
  }
  return {{"id", app.id},
          {"spec", app.definition},
          {"status", is_stable ? "STABLE" : "DEGRADED"},
          {"statusSince", iso_text(app.version->deployed_at)},
          {"lastUpdated", iso_text(app.version->deployed_at)},
          {"instances", std::move(instances)}};
}

std::string tasks_text(const Reading& reading) {
  std::string text;
  for (const App& app : reading.apps()) {
    std::string name = app.id.substr(1);
    std::ranges::replace(name, '/', '_');
    const std::vector<std::uint32_t> ports = service_ports(app.definition);
    for (std::size_t i = 0; i < std::max<std::size_t>(ports.size(), 1); ++i) {
      text += name + "\t" + (i < ports.size() ? std::to_string(ports[i]) : " ") + "\t";
      for (const wire::TaskRow* task : app.tasks) {
        if (shown_state(app, *task) != TaskState::running) continue;
        const auto on_machine = ports_of_task(app, *task);
        text += task->hostname;
        if (i < on_machine.size()) text += ":" + std::to_string(on_machine[i]);
        text += "\t";
      }
      text += "\n";
    }
  }
  return text;
}

}  // namespace cluster::marathon
