// One call of the ECS API, and the lookups that several operations share. All functions block.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/ecs/descriptions.hpp"
#include "adapters/ecs/launch.hpp"
#include "adapters/ecs/protocol.hpp"
#include "adapters/hosting/optional_api.hpp"
#include "cluster/client.hpp"

namespace cluster::ecs {

struct Call {
  hosting::Exchange& exchange;
  Client client;
  const Json& request;
  ObjectReader& in;  // It reads `request`.
  std::string region;
  std::string invocation;  // SDKs keep this id when they retry a request.
  WallTime now;

  // Fails for wrong fields, and for those that are set and were not read. Call it before a change.
  Result<void> validate() const;
  // Reads a list of 1 to `count_max` names or ARNs.
  std::vector<std::string> names(std::string_view list, std::size_t count_max) const;
  bool includes_tags() const;
  // Makes the retries of an SDK take effect once.
  ChangeOptions once(const std::string& step) const;
};

// An ECS cluster is a project.
struct EcsCluster : ClusterName {
  ProjectInfo project;
  Client client;  // It is limited to the project.
  std::shared_ptr<hosting::Records> records;
};
Result<EcsCluster> open_cluster(const Call&, const std::string& name_or_arn);
Result<EcsCluster> open_cluster(const Call&);  // Reads the field `cluster`.

// Adapts it to the volumes that exist, and drops `host_users` if the caller may not have it.
Result<void> admit_launch(const EcsCluster&, Launch&);

// A record with a JSON object. One that does not exist is empty, and has the revision 0.
struct Stored {
  std::string key{};
  Json value = Json::object();
  std::uint64_t revision = 0;
};
Result<Stored> load(hosting::Records&, const std::string& key);
// Fails with `conflict` if the record has changed; the operation then runs again.
Result<void> save(hosting::Records&, Stored&, WallTime now);

struct StoredDefinition {
  std::shared_ptr<hosting::Records> records;
  Stored record;  // It has the fields "taskDefinition" and "tags".
  const Json& definition() const { return field_in(record.value, "taskDefinition"); }
};
// Takes an ARN, "FAMILY:REVISION", or a family for its latest active revision.
Result<StoredDefinition> find_definition(const Call&, const std::string& name);
// A project with this note only stores the task definitions of a role, and is no cluster.
inline constexpr const char* definitions_note = "ecs-definitions";

// These return ECS's object with its tags, or fail with `not_found`.
Result<Json> describe_task(const EcsCluster&, const std::string& id);
Result<Json> describe_service(const EcsCluster&, const std::string& name);
Result<Json> describe_instance(const EcsCluster&, const std::string& id);
Error service_error(const Error&);  // Turns `not_found` into a ServiceNotFoundException.

// Serves a Describe operation. `list` names its field in the request and in the response.
using Describe = Result<Json> (*)(const EcsCluster&, const std::string&);
Result<Json> describe_all(const Call&, const char* list, const char* kind, std::size_t count_max,
                          Describe);

// The id of a standalone task is that of its run, followed by two digits.
inline constexpr std::size_t run_id_size = 30;
inline std::string job_of_task(const std::string& id) { return "ecs-" + id; }

}  // namespace cluster::ecs
