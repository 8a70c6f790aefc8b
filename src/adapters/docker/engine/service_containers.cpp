// Shows the tasks of Swarm services as containers, for `docker ps`, `logs`, `exec` and
// `cp`.
#include <algorithm>
#include <map>
#include <utility>

#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "adapters/docker/swarm/services.hpp"
#include "base/bytes/sha256.hpp"

namespace cluster::docker {
namespace {

void add_service_endpoints(const SwarmService& service, const Json& task_template,
                           const std::vector<StoredObject>& networks, Container& container) {
  for (const std::string& id : swarm_networks_of(service, task_template)) {
    const auto network = std::ranges::find(networks, id, &StoredObject::id);
    if (network != networks.end()) container.networks.push_back({.id = id, .name = network->name});
  }
  if (container.networks.empty())
    container.networks.push_back({.id = sha256_hex("bridge"), .name = "bridge"});
  for (const Json& port : field_in(field_in(service.object, "Endpoint"), "Ports")) {
    const PublishedPort one{.port = static_cast<std::uint16_t>(number_in(port, "PublishedPort")),
                            .target = static_cast<std::uint16_t>(number_in(port, "TargetPort")),
                            .protocol = text_in(port, "Protocol")};
    container.exposed.push_back(std::to_string(one.target) + "/" + one.protocol);
    if (text_in(port, "PublishMode") == "host") container.ports.push_back(one);
  }
}

Container container_of_service_task(const SwarmService& service, const TaskInfo& task,
                                    const std::vector<StoredObject>& networks) {
  const Json shown = swarm_task_json(service, task, nullptr);
  const Json& spec = field_in(field_in(shown, "Spec"), "ContainerSpec");
  const std::string slot =
      shown.contains("Slot") ? std::to_string(number_in(shown, "Slot")) : task.agent;
  Container container{.id = sha256_hex(task.id),
                      .name = service.name + "." + slot + "." + text_in(shown, "ID"),
                      .image = text_in(spec, "Image"),
                      .command = texts_in(spec, "Command"),
                      .labels = map_in(spec, "Labels"),
                      .created = stamp_of(task.launched_at),
                      .has_terminal = field_in(spec, "TTY") == true,
                      .phase = ContainerPhase::starting,
                      .service_job = task.job};
  for (std::string& word : texts_in(spec, "Args")) container.command.push_back(std::move(word));
  container.labels.insert({{"com.docker.swarm.node.id", task.agent},
                           {"com.docker.swarm.service.id", service.id},
                           {"com.docker.swarm.service.name", service.name},
                           {"com.docker.swarm.task.id", text_in(shown, "ID")},
                           {"com.docker.swarm.task.name", container.name}});
  Findings findings;
  ObjectReader in(spec, "", findings);
  TaskSettings settings;
  read_mounts(in, "", settings);
  container.mounts = std::move(settings.volumes);
  add_service_endpoints(service, field_in(shown, "Spec"), networks, container);
  follow_task(container, task);
  return container;
}

}  // namespace

Result<std::vector<Container>> list_service_containers(const Scope& scope, bool with_ended) {
  std::vector<Container> containers;
  const auto services = list_services(scope);
  if (!services) return services.error();
  if (services->empty()) return containers;
  std::map<std::string, const SwarmService*> owners;
  for (const SwarmService& service : *services) {
    for (const auto& [job, spec] : service.specs) owners[job] = &service;
    owners[service.job] = &service;
  }
  const auto networks = list_networks(scope);
  if (!networks) return networks.error();
  const auto tasks =
      scope.client.task_api().list({.open_only = !with_ended, .allow_missing = true}).get();
  if (!tasks) return tasks.error();
  for (const TaskInfo& task : *tasks) {
    if ((task.state == TaskState::running || (with_ended && task.exit)) &&
        owners.contains(task.job))
      containers.push_back(container_of_service_task(*owners[task.job], task, *networks));
  }
  return containers;
}

Result<Json> service_container_config(const Scope& scope, const Container& container) {
  const auto services = list_services(scope);
  if (!services) return services.error();
  const auto service = std::ranges::find_if(
      *services, [&](const SwarmService& one) { return is_job_of(one, container.service_job); });
  if (service == services->end())
    return Error{Errc::not_found, "No such container: " + container.id};
  const auto version = service->specs.find(container.service_job);
  const Json& whole = version == service->specs.end() ? service->spec() : version->second;
  const Json& spec = field_in(field_in(whole, "TaskTemplate"), "ContainerSpec");
  Json body = {{"Env", texts_in(spec, "Env")},       {"Entrypoint", field_in(spec, "Command")},
               {"Cmd", field_in(spec, "Args")},      {"User", text_in(spec, "User")},
               {"WorkingDir", text_in(spec, "Dir")}, {"Hostname", text_in(spec, "Hostname")}};
  for (const std::string& port : container.exposed) body["ExposedPorts"][port] = Json::object();
  return Json{{"body", std::move(body)}};
}

Result<Container> find_any_container(const Scope& scope, const std::string& name) {
  auto own = find_container(scope, name);
  if (own || own.error().code != Errc::not_found) return own;
  auto all = list_service_containers(scope, true);
  if (!all) return all.error();
  std::erase_if(
      *all, [&](const Container& one) { return one.name != name && !one.id.starts_with(name); });
  return all->size() == 1 ? all->front() : own;
}

}  // namespace cluster::docker
