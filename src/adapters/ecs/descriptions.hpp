// Describes native tasks, services and agents as the objects of ECS. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "adapters/ecs/protocol.hpp"
#include "cluster/client/agents.hpp"
#include "cluster/client/services.hpp"
#include "cluster/client/tasks.hpp"

namespace cluster::ecs {

// Projects and the versions of services keep their ECS parameters in this note, as JSON.
inline constexpr const char* ecs_note = "ecs";
inline constexpr const char* shared_account = "000000000000";
Json note_in(const std::map<std::string, std::string>& notes);

struct ClusterName {
  std::string region{};
  std::string name{};
  // Returns the ARN of the cluster, or of an object in it.
  std::string arn(std::string_view kind = "cluster", const std::string& id = {}) const;
};

// `stored` is `Launch::task`, with a "stoppedReason" if a user has stopped the task.
Json task_json(const ClusterName&, const std::string& id, const TaskDescription&,
               const Json& stored);
bool is_stopping(const TaskInfo&);

// Returns the version that the service has or moves to; null if ECS did not define it.
const ServiceVersion* primary_version(const ServiceInfo&);
std::string deployment_id(const ServiceVersion&);
Json task_of_version(const ServiceVersion&);                // Returns its `Launch::task`.
Json service_json(const ClusterName&, const ServiceInfo&);  // It must have a primary version.
Json service_deployment_json(const ClusterName&, const ServiceInfo&, const ServiceVersion&);

std::string status_of(const AgentInfo&);
Tags attributes_of(const AgentInfo&);
Json instance_json(const ClusterName&, const AgentInfo&);

// Says why a task that needs these resources runs on none of the agents: "RESOURCE:MEMORY".
std::string placement_failure(const Resources&, std::vector<AgentInfo>);

}  // namespace cluster::ecs
