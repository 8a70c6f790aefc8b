// Finds the containers and services that use networks, volumes, secrets and configs.
#include "adapters/docker/engine/container_store.hpp"
#include "adapters/docker/resources/resources.hpp"
#include "adapters/docker/swarm/services.hpp"

namespace cluster::docker {

Result<Labels> find_object_users(const Scope& scope) {
  const auto containers = list_containers(scope);
  if (!containers) return containers.error();
  const auto services = list_services(scope);
  if (!services) return services.error();
  Labels users;
  for (const Container& container : *containers) {
    const std::string user = "container " + container.name;
    for (const VolumeMount& mount : container.mounts) users["volume/" + mount.source] = user;
    if (!container.is_active()) continue;
    for (const ContainerNetwork& network : container.networks)
      users["network/" + network.id] = user;
  }
  for (const SwarmService& service : *services) {
    const auto add = [&](const std::string& kind, const Json& list, const char* field) {
      for (const Json& item : list)
        users[kind + "/" + text_in(item, field)] = "service " + service.name;
    };
    // An update may still return to the previous spec.
    const bool is_updating = !has_ended(service.native.deployment->state);
    for (const char* member : {"Spec", is_updating ? "PreviousSpec" : "Spec"}) {
      const Json& task = field_in(field_in(service.object, member), "TaskTemplate");
      const Json& container = field_in(task, "ContainerSpec");
      add("network", field_in(task, "Networks"), "Target");
      add("volume", field_in(container, "Mounts"), "Source");
      add("secret", field_in(container, "Secrets"), "SecretID");
      add("config", field_in(container, "Configs"), "ConfigID");
    }
  }
  return users;
}

Result<void> check_unused(const Result<Labels>& users, const StoredObject& object) {
  if (!users) return users.error();
  const auto user = users->find(object.kind + "/" + object.id);
  if (user == users->end()) return {};
  return Error{Errc::conflict, object.kind + " " + object.name + " is in use by " + user->second};
}

Result<void> filter_dangling(const Scope& scope, const Filters& filters,
                             std::vector<StoredObject>& objects) {
  if (filters.values("dangling").empty()) return {};
  const auto users = find_object_users(scope);
  if (!users) return users.error();
  const bool wants_unused = filters.equals("dangling", "true");
  std::erase_if(objects, [&](const StoredObject& one) {
    return (one.revision != 0 && check_unused(users, one)) != wants_unused;
  });
  return {};
}

}  // namespace cluster::docker
