// Shows the running tasks of Swarm services as containers, for `docker ps`, `logs`, `exec` and
// `cp`.
#include <algorithm>
#include <map>
#include <utility>

#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/swarm/services.hpp"
#include "base/bytes/sha256.hpp"

namespace cluster::docker {
namespace {

Container container_of_service_task(const SwarmService& service, const TaskInfo& task) {
  const Json shown = swarm_task_json(service, task, nullptr);
  const Json& spec = json_at(json_at(shown, "Spec"), "ContainerSpec");
  const std::string slot =
      shown.contains("Slot") ? std::to_string(number_at(shown, "Slot")) : task.agent;
  Container container{.id = sha256_hex(task.id),
                      .name = service.name + "." + slot + "." + text_at(shown, "ID"),
                      .image = text_at(spec, "Image"),
                      .command = texts_at(spec, "Command"),
                      .labels = labels_at(spec, "Labels"),
                      .created = stamp_of(task.launched_at),
                      .has_terminal = json_at(spec, "TTY") == true,
                      .phase = ContainerPhase::starting,
                      .service_job = task.job};
  for (std::string& word : texts_at(spec, "Args")) container.command.push_back(std::move(word));
  container.labels.insert({{"com.docker.swarm.node.id", task.agent},
                           {"com.docker.swarm.service.id", service.id},
                           {"com.docker.swarm.service.name", service.name},
                           {"com.docker.swarm.task.id", text_at(shown, "ID")},
                           {"com.docker.swarm.task.name", container.name}});
  follow_task(container, task);
  return container;
}

}  // namespace

Result<std::vector<Container>> list_service_containers(const Scope& scope) {
  std::vector<Container> containers;
  const auto services = list_services(scope);
  if (!services) return services.error();
  if (services->empty()) return containers;
  std::map<std::string, const SwarmService*> owners;
  for (const SwarmService& service : *services) {
    for (const auto& [job, spec] : service.specs) owners[job] = &service;
  }
  const auto tasks = scope.client.tasks({.open_only = true}).get();
  if (!tasks) return tasks.error();
  for (const TaskInfo& task : *tasks) {
    if (task.state == TaskState::running && owners.contains(task.job))
      containers.push_back(container_of_service_task(*owners[task.job], task));
  }
  return containers;
}

Result<Container> find_any_container(const Scope& scope, const std::string& name) {
  auto own = find_container(scope, name);
  if (own || own.error().code != Errc::not_found) return own;
  auto all = list_service_containers(scope);
  if (!all) return all.error();
  std::erase_if(
      *all, [&](const Container& one) { return one.name != name && !one.id.starts_with(name); });
  return all->size() == 1 ? all->front() : own;
}

}  // namespace cluster::docker
