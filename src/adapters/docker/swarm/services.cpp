#include "adapters/docker/swarm/services.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "adapters/docker/engine/engine_resources.hpp"
#include "adapters/docker/engine/images.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "api/model/colocation.hpp"
#include "base/task/permitted_host_users.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::docker {
namespace {

constexpr Duration change_timeout = std::chrono::minutes(2);

// Replaces the names of networks by their ids, and checks that secrets and configs exist.
Result<std::vector<NetworkAttachment>> resolve_references(const Scope& scope, Json& task) {
  for (const auto& [kind, field] : Labels{{"secret", "Secret"}, {"config", "Config"}}) {
    const std::string list = field + "s";
    for (const Json& use : field_in(field_in(task, "ContainerSpec"), list)) {
      const auto object = object_named(scope, kind, text_in(use, field + "Name"));
      if (!object && object.error().code != Errc::not_found) return object.error();
      if (!object || object->id != text_in(use, field + "ID"))
        return Error{Errc::invalid_argument, kind + " not found: " + text_in(use, field + "Name")};
    }
  }
  std::vector<NetworkAttachment> networks;
  if (!field_in(task, "Networks").is_array()) return networks;
  for (Json& use : task["Networks"]) {
    if (!use.is_object()) break;  // The conversion reports it.
    const auto network = find_network(scope, text_in(use, "Target"));
    if (!network) return network.error();
    use["Target"] = network->id;
    networks.push_back(*network);
  }
  return networks;
}

// Such a service may have a volume of one name on several agents, among which no group can choose.
Result<bool> has_ungrouped_volumes(const Scope& scope, const SwarmService& service) {
  if (service.native.name.empty()) return false;
  const auto spec = scope.client.service_api().spec(service.native.name).get();
  if (!spec) return spec.error();
  const TaskSettings& settings = spec->stages.front().settings;
  return settings.colocate.empty() &&
         std::ranges::count(settings.volumes, VolumeKind::persistent, &VolumeMount::kind) > 0;
}

// The services of a stack that have the same constraints keep their volumes on one agent.
std::string volume_group_of(const Json& spec, const JobSpec& job, bool was_ungrouped) {
  const bool is_single = job.stages.front().instances <= 1 && !was_ungrouped;
  if (service_mode(spec).starts_with("Global")) return "";
  std::string key = text_in(field_in(spec, "Labels"), "com.docker.stack.namespace");
  for (const PlacementRule& rule : job.stages.front().settings.placement) {
    if (rule.rule > PlacementOperator::unlike && is_single) continue;
    if (rule.rule > PlacementOperator::unlike) return "";  // Its tasks are meant to run apart.
    key += " " + rule.attribute + (rule.rule == PlacementOperator::is ? "=" : "!") + rule.value;
  }
  return key.empty() ? volume_group_prefix + job.name : volume_named_after(key);
}

Json endpoint_json(const Json& spec, const std::vector<PublishedPort>& published) {
  Json endpoint = {{"Spec", field_in(spec, "EndpointSpec")}};
  for (std::size_t i = 0; i < published.size(); ++i) {
    Json port = endpoint["Spec"]["Ports"][i];
    port["PublishedPort"] = published[i].port;
    port["Protocol"] = published[i].protocol;
    port.emplace("PublishMode", "ingress");
    endpoint["Ports"].push_back(std::move(port));
  }
  return endpoint;
}

Json next_note(const SwarmService& before, const Json& spec, ServiceChange change) {
  const std::string now = time_text(wall_now());
  const Json version = {{"Index", before.index() + 1}};
  Json note = {{"ID", before.id},
               {"Version", version},
               {"CreatedAt", now},
               {"UpdatedAt", now},
               {"Spec", spec}};
  if (service_mode(spec).ends_with("Job"))
    note["JobStatus"] = {{"JobIteration", version}, {"LastExecution", now}};
  if (change == ServiceChange::creation) return note;
  note["CreatedAt"] = text_in(before.object, "CreatedAt");
  note["PreviousSpec"] = before.spec();
  note["Native"] = {{"After", before.native.deployment->to},
                    {"IsRollback", change == ServiceChange::rollback}};
  return note;
}

// A native conflict is none for Swarm unless the service has another index by then.
Result<Deployment> deploy_unless_changed(const Client& client, const JobSpec& job,
                                         const SwarmService& before) {
  for (std::uint64_t revision = before.native.revision;;) {
    auto deployed = client.service_api().deploy(job, {.expected_revision = revision}).get();
    if (deployed || deployed.error().code != Errc::conflict || revision == 0) return deployed;
    auto native = client.service_api().get(job.name).get();
    if (!native) return native.error();
    if (std::exchange(revision, native->revision) == native->revision) return deployed;
    const auto now = swarm_service_of(*std::move(native));
    if (!now || now->id != before.id || now->index() != before.index())
      return Error{Errc::conflict, "update out of sequence"};
  }
}

Result<void> stop_batch(const Client& client, const SwarmService& service) {
  if (!service.is_batch) return {};
  const auto stopped = client.job_api().stop(service.job).get();
  if (!stopped) return stopped.error().code == Errc::not_found ? Result<void>() : stopped.error();
  const auto ended = client.job_api().wait(*stopped).get();
  return ended ? Result<void>() : ended.error();
}

// The note names the batch before that is submitted, so that no batch runs without a service.
Result<Deployment> deploy_batch(const Client& client, JobSpec batch, Json note,
                                const SwarmService& before, const ServiceContext& context) {
  JobSpec holder{
      .name = batch.name,
      .kind = JobKind::service,
      .stages = {{.instances = 0, .settings = {.image = batch.stages.front().settings.image}}},
      .service_settings = {.pin_images = false}};
  // Each update runs a job again. Other batches continue while their tasks stay the same.
  const auto is_same = [&](const char* member) {
    return field_in(note["Spec"], member) == field_in(before.spec(), member);
  };
  const bool continues = before.is_batch && !note.contains("JobStatus") &&
                         is_same("TaskTemplate") && is_same("Mode") && is_same("EndpointSpec");
  batch.id = JobId(continues ? std::string(unqualified_name(before.job))
                             : batch_id_of(batch.name, before.id, std::to_string(before.index())));
  const bool has_tasks = batch.stages.front().instances > 0;
  if (service_mode(note["Spec"]).starts_with("Global")) spread_over_agents(context.agents, batch);
  if (const auto valid = batch.normalized(); has_tasks && !valid) return valid.error();
  note["Native"]["Batch"] = batch.id.value();
  holder.service_settings.notes[swarm_note] = printed(note);
  if (const auto stopped = continues ? Result<void>() : stop_batch(client, before); !stopped)
    return stopped.error();
  auto deployed = deploy_unless_changed(client, holder, before);
  if (!deployed || !has_tasks || continues) return deployed;
  static_cast<void>(
      client.service_api().wait(*deployed).get());  // Earlier instances may still have its ports.
  const auto submitted = client.job_api().submit(std::move(batch)).get();
  if (submitted) return deployed;
  if (context.change == ServiceChange::creation &&
      submitted.error().outcome == Outcome::not_applied)
    static_cast<void>(client.service_api().remove(holder.name).get());
  return submitted.error();
}

// The change has happened, so a lost event must not fail it.
void announce_service(const Scope& scope, const char* action, const SwarmService& service,
                      const std::vector<std::string>& warnings = {}) {
  Labels attributes{{"name", service.name}};
  // `docker stack deploy` does not print the warnings about a new service.
  for (std::size_t i = 0; i < warnings.size(); ++i)
    attributes["warning." + std::to_string(i + 1)] = warnings[i];
  static_cast<void>(scope.records.write({event_record("service", action, service.id, attributes)}));
}

}  // namespace

Result<std::vector<SwarmService>> list_services(const Scope& scope) {
  auto all = scope.client.service_api().list().get();
  if (!all) return all.error();
  std::vector<SwarmService> services;
  for (ServiceInfo& native : *all) {
    if (auto service = swarm_service_of(std::move(native))) services.push_back(*std::move(service));
  }
  return services;
}

Result<SwarmService> find_service(const Scope& scope, const std::string& name) {
  return select_object(list_services(scope), "service", name);
}

Result<std::vector<std::string>> apply_service(const Scope& scope, const SwarmService& before,
                                               Json spec, ServiceChange change) {
  auto networks = resolve_references(scope, spec["TaskTemplate"]);
  if (!networks) return networks.error();
  if (spec.contains("Networks")) spec["Networks"] = spec["TaskTemplate"]["Networks"];
  const bool needs_agents =
      service_mode(spec).starts_with("Global") ||
      printed(field_in(spec["TaskTemplate"], "Placement")).find("node.role") != std::string::npos;
  auto agents = needs_agents ? scope.client.agent_api().list().get() : std::vector<AgentInfo>();
  if (!agents) return agents.error();
  const ServiceContext context{before.id, change, *std::move(networks), *std::move(agents)};
  auto converted = convert_service(spec, context);
  if (!converted) return converted.error();
  JobSpec& job = converted->job;
  const auto dropped = drop_forbidden_host_users(scope.client, job);
  if (!dropped) return dropped.error();
  if (!dropped->empty()) converted->warnings.push_back("the service " + *dropped);
  TaskSettings& settings = job.stages.front().settings;
  warn_about_limits(scope, job.stages.front(), converted->warnings);
  const auto held = find_held_image(scope, settings.image);
  if (!held) return held.error();
  if (!held->is_null()) settings.image = text_in(*held, "source");
  for (auto& [name, volume] : converted->volumes) volume["Status"] = {{"Service", job.name}};
  const auto was_ungrouped =
      converted->volumes.empty() ? false : has_ungrouped_volumes(scope, before);
  if (!was_ungrouped) return was_ungrouped.error();
  const auto created = create_mounted_volumes(scope, settings, converted->volumes,
                                              volume_group_of(spec, job, *was_ungrouped));
  if (!created) return created.error();
  Json note = next_note(before, spec, change);
  note["Endpoint"] = endpoint_json(
      spec, published_ports_of(qualified_name(scope.project, job.name), settings.network));

  const Client client =
      lasting_client(scope).with({.timeout = change_timeout});  // It outlasts the request.
  if (job.kind == JobKind::service) {
    job.service_settings.notes[swarm_note] = printed(note);
    if (const auto stopped = stop_batch(client, before); !stopped) return stopped.error();
  }
  auto deployed = job.kind == JobKind::service ? deploy_unless_changed(client, job, before)
                                               : deploy_batch(client, job, note, before, context);
  if (!deployed) return deployed.error();
  announce_service(scope, change == ServiceChange::creation ? "create" : "update", before,
                   converted->warnings);
  converted->warnings.insert(converted->warnings.end(), deployed->warnings.begin(),
                             deployed->warnings.end());
  return std::move(converted->warnings);
}

Result<void> remove_service(const Scope& scope, const SwarmService& service) {
  if (auto stopped = stop_batch(scope.client, service); !stopped) return stopped;
  if (const auto removed = scope.client.service_api().remove(service.native.name).get(); !removed)
    return removed.error();
  announce_service(scope, "remove", service);
  return {};
}

}  // namespace cluster::docker
