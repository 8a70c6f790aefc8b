// Describes native services and their tasks as Swarm does. Pure.
//
// Each version of the native service has Swarm's object in a note, so that one write changes both,
// and a rollback by the leader restores both. A Swarm job is a service without instances whose note
// names a batch.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "adapters/docker/common/formats.hpp"
#include "cluster/client/services.hpp"
#include "cluster/client/tasks.hpp"

namespace cluster::docker {

// The note has the members of Swarm's object, and these in "Native":
//
//   Batch       the id of the batch that runs the tasks
//   After       the version of the latest deployment before this change
//   IsRollback  true if the change has restored PreviousSpec
inline constexpr const char* swarm_note = "docker.service";

struct SwarmService {
  std::string id{};
  std::string name{};
  Json object{};  // The response to an inspection.
  ServiceInfo native{};
  bool is_batch = false;
  std::string job{};                    // The id of the job whose tasks are up to date.
  std::map<std::string, Json> specs{};  // The spec of each job.

  const Json& spec() const { return field_in(object, "Spec"); }
  std::int64_t index() const { return number_in(field_in(object, "Version"), "Index"); }
};

// Returns none for a service that this API has not created, or that is being removed.
std::optional<SwarmService> swarm_service_of(ServiceInfo);

// Returns the id of the batch that runs the tasks of a service. It differs for each `run`.
std::string batch_id_of(const std::string& name, const std::string& service_id,
                        const std::string& run);
bool is_job_of(const SwarmService&, const std::string& job);

std::string swarm_task_id(const SwarmService&, const std::string& native_task);

// Returns the ids of the networks of a task with this TaskTemplate. That of the network "ingress"
// is among them if the service publishes a port in that mode.
std::vector<std::string> swarm_networks_of(const SwarmService&, const Json& task_template);
// Returns the ports that are published in the mode "ingress" or "host".
Json swarm_ports_of(const SwarmService&, const std::string& mode);

// Returns an empty text unless the machine is known by an IPv4 address.
std::string machine_address_of(const InstanceInfo&);

// `instance` is null if the task is not among the service's instances.
Json swarm_task_json(const SwarmService&, const TaskInfo&, const InstanceInfo* instance);

}  // namespace cluster::docker
