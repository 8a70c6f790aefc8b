#include "adapters/docker/swarm/service_state.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "adapters/docker/swarm/service_conversion.hpp"
#include "base/bytes/sha256.hpp"
#include "cluster/project_names.hpp"

namespace cluster::docker {
namespace {

// Returns null unless the note is usable. Anybody who deploys can write one.
Json swarm_note_of(const ServiceVersion& version) {
  const auto text = version.settings.notes.find(swarm_note);
  if (text == version.settings.notes.end()) return nullptr;
  auto note = parse_json(text->second);
  if (!note || text_in(*note, "ID").empty()) return nullptr;
  auto spec = complete_service_spec(field_in(*note, "Spec"));
  if (!spec) return nullptr;
  (*note)["Spec"] = *std::move(spec);
  return *std::move(note);
}

bool is_reverted(const ServiceDeployment& deployment) {
  return deployment.state == DeploymentState::rolling_back ||
         deployment.state == DeploymentState::rolled_back;
}

Json update_status_of(const ServiceDeployment& deployment, bool is_rollback) {
  const bool has_failed =
      deployment.state == DeploymentState::failed || deployment.state == DeploymentState::paused;
  const std::string step = has_failed                    ? "paused"
                           : has_ended(deployment.state) ? "completed"
                                                         : "started";
  const std::string reason = deployment.message.empty() ? "" : ": " + deployment.message;
  Json status = {{"State", is_rollback         ? "rollback_" + step
                           : step == "started" ? "updating"
                                               : step},
                 {"StartedAt", time_text(deployment.started_at)},
                 {"Message", (is_rollback ? "rollback " : "update ") + step + reason}};
  if (step == "completed") status["CompletedAt"] = time_text(deployment.ended_at);
  return status;
}

std::string batch_prefix_of(const std::string& name, const std::string& service_id) {
  return name + "-" + service_id.substr(0, 8);
}

const char* swarm_task_state(const TaskInfo& task, bool is_starting) {
  switch (task.state) {
    case TaskState::staging: return task.agent.empty() ? "pending" : "assigned";
    case TaskState::starting: return "preparing";
    case TaskState::running: return is_starting ? "starting" : "running";
    case TaskState::killing: return "running";
    case TaskState::finished: return "complete";
    case TaskState::failed: return task.reason == "launch_failed" ? "rejected" : "failed";
    case TaskState::killed: return "shutdown";
    case TaskState::lost: return "failed";
    case TaskState::error:
    case TaskState::dropped: break;
  }
  return "rejected";
}

Json task_status_json(const TaskInfo& task, const InstanceInfo* instance) {
  // After a failover, a task is listed as an instance before its agent has reported its state.
  const bool serves = instance != nullptr && instance->is_ready && !is_terminal(task.state);
  const std::string state = serves ? "running" : swarm_task_state(task, instance != nullptr);
  const TaskExit exit = task.exit.value_or(TaskExit());
  const int code = exit.signal != 0 ? 128 + exit.signal : exit.code;
  Json status = {{"Timestamp", time_text(task.updated_at)},
                 {"State", state},
                 {"Message", state},
                 {"PortStatus", Json::object()}};
  if (!task.agent.empty())
    status["ContainerStatus"] = {
        {"ContainerID", sha256_hex(task.id)}, {"PID", 0}, {"ExitCode", code}};
  if (state == "pending" && !task.why.empty()) status["Err"] = task.why;
  if (state == "failed" || state == "rejected")
    status["Err"] =
        task.message.empty() ? "task: non-zero exit (" + std::to_string(code) + ")" : task.message;
  return status;
}

}  // namespace

std::optional<SwarmService> swarm_service_of(ServiceInfo native) {
  if (native.is_stopping || !native.deployment) return std::nullopt;
  const ServiceDeployment deployment = *native.deployment;
  SwarmService service{.name = std::string(unqualified_name(native.name))};
  Json& object = service.object;
  Json latest;  // The member Native of the latest change.
  std::int64_t index = 0;
  for (const ServiceVersion& version : native.versions) {
    Json note = swarm_note_of(version);
    if (note.is_null()) continue;
    service.specs[version.job] = note["Spec"];
    if (const auto own = number_in(note["Version"], "Index"); own > index && own < INT32_MAX) {
      index = own;
      latest = note["Native"];
    }
    if (version.number != (is_reverted(deployment) ? deployment.from : deployment.to)) continue;
    service.job = version.job;
    object = std::move(note);
  }
  if (object.is_null()) return std::nullopt;
  service.id = text_in(object, "ID");
  object["Spec"]["Name"] = service.name;
  if (service.index() < index) {  // The leader has restored an earlier version.
    object.erase("PreviousSpec");
    ++index;
  }
  object["Version"] = {{"Index", index}};
  const std::string batch = text_in(object["Native"], "Batch");
  object.erase("Native");
  service.is_batch = !batch.empty();
  if (service.is_batch) {
    service.job = qualified_name(project_of_name(native.name), batch);
  } else {
    if (service_mode(service.spec()) == "Replicated")
      object["Spec"]["Mode"]["Replicated"]["Replicas"] = native.instances;
    const std::int64_t after = number_in(latest, "After");
    if ((after != 0 && after != deployment.to) ||
        (deployment.from != 0 && !has_ended(deployment.state)))
      object["UpdateStatus"] = update_status_of(
          deployment, is_reverted(deployment) || field_in(latest, "IsRollback") == true);
  }
  service.native = std::move(native);
  return service;
}

std::string batch_id_of(const std::string& name, const std::string& service_id,
                        const std::string& run) {
  return batch_prefix_of(name, service_id) + sha256_hex(run).substr(0, 8);
}

bool is_job_of(const SwarmService& service, const std::string& job) {
  return job.starts_with(service.native.name) &&
         (service.specs.contains(job) ||
          job.starts_with(batch_prefix_of(service.native.name, service.id)));
}

std::string swarm_task_id(const SwarmService& service, const std::string& native_task) {
  constexpr std::size_t id_size = 25;
  return sha256_hex(service.id + native_task).substr(0, id_size);
}

std::vector<std::string> swarm_networks_of(const SwarmService& service, const Json& task_template) {
  std::vector<std::string> ids;
  if (!swarm_ports_of(service, "ingress").empty()) ids.push_back(sha256_hex("ingress"));
  for (const Json& use : field_in(task_template, "Networks")) ids.push_back(text_in(use, "Target"));
  return ids;
}

Json swarm_ports_of(const SwarmService& service, const std::string& mode) {
  Json ports = Json::array();
  for (const Json& port : field_in(field_in(service.object, "Endpoint"), "Ports")) {
    if ((text_in(port, "PublishMode") == "host") == (mode == "host")) ports.push_back(port);
  }
  return ports;
}

std::string machine_address_of(const InstanceInfo& instance) {
  return instance.address.find_first_not_of("0123456789.") == std::string::npos ? instance.address
                                                                                : "";
}

Json swarm_task_json(const SwarmService& service, const TaskInfo& task,
                     const InstanceInfo* instance) {
  const auto version = service.specs.find(task.job);
  const bool is_of_batch = version == service.specs.end();
  const std::string mode = service_mode(service.spec());
  const bool is_job = mode.ends_with("Job");
  // An instance leaves the list before it is stopped, so that load balancers can drain it.
  const bool is_retired = task.state == TaskState::killing ||
                          (task.state == TaskState::running && !is_of_batch && instance == nullptr);
  const bool is_wanted =
      is_terminal(task.state) ? is_job && task.state == TaskState::finished : !is_retired;
  Json json = {{"ID", swarm_task_id(service, task.id)},
               {"Version", {{"Index", task.updated_at.time_since_epoch().count()}}},
               {"CreatedAt", time_text(task.launched_at)},
               {"UpdatedAt", time_text(task.updated_at)},
               {"Labels", Json::object()},
               {"Spec", field_in(is_of_batch ? service.spec() : version->second, "TaskTemplate")},
               {"ServiceID", service.id},
               {"Status", task_status_json(task, instance)},
               {"DesiredState", !is_wanted ? "shutdown"
                                : is_job   ? "complete"
                                           : "running"}};
  if (task.agent.empty()) {
    json["CreatedAt"] = json["UpdatedAt"] = json["Status"]["Timestamp"] =
        text_in(service.object, "UpdatedAt");
  } else {
    json["NodeID"] = task.agent;
  }
  if (Json ports = swarm_ports_of(service, "host");
      !ports.empty() && task.state == TaskState::running)
    json["Status"]["PortStatus"]["Ports"] = std::move(ports);
  if (!mode.starts_with("Global")) json["Slot"] = task.index + (is_job ? 0 : 1);
  if (is_job) {
    json["JobIteration"] = task.job == service.job
                               ? field_in(field_in(service.object, "JobStatus"), "JobIteration")
                               : Json{{"Index", 0}};
  }
  return json;
}

}  // namespace cluster::docker
