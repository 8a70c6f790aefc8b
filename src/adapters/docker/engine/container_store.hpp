// Reads and writes the records of containers. Every write is conditional, so any request on any
// master may record what a task has done, and each event is added once.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/engine/container.hpp"

namespace cluster::docker {

inline std::string container_key(const std::string& id) { return "containers/" + id; }
inline std::string container_config_key(const std::string& id) { return "container-configs/" + id; }
inline std::string container_name_key(const std::string& name) { return "container-names/" + name; }

// These return the present state. `name` is a name, an id, or the beginning of only one id.
Result<Container> find_container(const Scope&, std::string name);
Result<std::vector<Container>> list_containers(const Scope&);
Result<std::vector<Container>> list_service_containers(const Scope&, bool with_ended = false);
// Returns the counterpart of the record at `container_config_key`.
Result<Json> service_container_config(const Scope&, const Container&);
// These find the containers of services too.
Result<Container> find_any_container(const Scope&, const std::string& name);
Result<Container> find_running_container(const Scope&, const std::string& name);

// Handles a route whose "*" names a container.
template <Result<Reply> (*handle)(Request&, const Container&)>
Result<Reply> on_container(Request& request) {
  const auto container = find_any_container(request, request.name);
  if (!container) return container.error();
  const std::string& method = request.exchange.request().method;
  if (!container->service_job.empty() && (method == "POST" || method == "DELETE"))
    return Error{Errc::conflict, container->name + " belongs to a service; use `docker service`"};
  return handle(request, *container);
}

// Returns the latest attempt of the job. None: there is no such job.
Result<std::optional<TaskInfo>> latest_task(const Scope&, const std::string& job);
// Records the state of a task of the container's run, and removes the container if that is due.
Result<Container> record_task(const Scope&, Container, const TaskInfo&);

using Writes = std::vector<hosting::RecordWrite>;
hosting::RecordWrite container_event(const Container&, const std::string& action, Labels more = {});
// Stores what `change` does, together with the writes that it adds. After a conflict it calls
// `change` again with the new record.
Result<Container> change_container(const Scope&, Container,
                                   const std::function<Result<void>(Container&, Writes&)>& change);
// Does the same for the request that has created it.
Result<Container> change_container_body(
    const Scope&, Container, const std::function<Result<void>(const Container&, Json&)>& change);
// Fails with `conflict` if the record has changed.
Result<void> erase_container(const Scope&, const Container&, bool with_volumes);

// Records the ends that no request has seen, and deletes the layers of removed containers.
void clean_up_containers(const Scope&);

// Yields the present version of a record, and then each later one, so that no quick exit is missed.
class ContainerWatch {
 public:
  ContainerWatch(const Scope& scope, std::string id) : scope_(scope), id_(std::move(id)) {}
  Result<Container> next();  // Fails with `not_found` after its removal.

 private:
  const Scope& scope_;
  const std::string id_;
  std::uint64_t revision_ = 0;
  std::deque<hosting::RecordChange> changes_;
};

}  // namespace cluster::docker
