// Converts the spec of a Swarm service to a native service or batch. Pure.
#pragma once

#include <string>
#include <vector>

#include "adapters/docker/resources/attachments.hpp"
#include "cluster/client/agents.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster::docker {

// Returns the spec as Swarm stores it: with its defaults, and without deprecated spellings. Its
// TaskTemplate, Mode and EndpointSpec are objects.
Result<Json> complete_service_spec(Json spec);

// Adds the values that apply where a complete spec has none.
Json with_implied_defaults(Json spec);

// `docker node promote` gives an agent this label, which only matters to constraints on node.role.
inline constexpr const char* node_role_label = "swarm_role";
bool is_manager_node(const AgentInfo&);

// Returns "Replicated", "Global", "ReplicatedJob" or "GlobalJob" for a complete spec.
std::string service_mode(const Json& spec);

enum class ServiceChange { creation, update, rollback };

struct ServiceContext {
  std::string id{};
  ServiceChange change = ServiceChange::creation;
  std::vector<NetworkAttachment> networks{};  // One for each of TaskTemplate.Networks.
  std::vector<AgentInfo> agents{};
};

struct ConvertedService {
  JobSpec job{};  // It is a batch for the job modes and for the restart condition "none".
  VolumeDefinitions volumes{};
  std::vector<std::string> warnings{};
};
Result<ConvertedService> convert_service(const Json& complete_spec, const ServiceContext&);

// Gives a global batch one stage for each agent that its constraints allow.
void spread_over_agents(const std::vector<AgentInfo>&, JobSpec&);

// Returns the name of the native secret with the value of a "secret" or "config".
std::string native_secret_name(const std::string& kind, const std::string& id);

// Reads TaskTemplate.ContainerSpec. `convert_service` calls it once the network is known.
void read_container_spec(ObjectReader& task, const std::string& service_id, ConvertedService&);

}  // namespace cluster::docker
