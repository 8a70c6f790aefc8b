// Usage of an agent's tasks, volumes that they have left on its disk, and the names by which they
// reach services: requests of tools on the admin lane of agents (admin_body.hpp).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"
#include "cluster/usage.hpp"

namespace cluster::wire {

// The response is UsageRows, with all running tasks.
struct GetUsage {
  friend bool operator==(const GetUsage&, const GetUsage&) = default;
};
struct UsageRows {
  std::vector<TaskUsage> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const UsageRows&, const UsageRows&) = default;
};

// The response is VolumeRows, with the agent's persistent volumes.
struct GetVolumes {
  friend bool operator==(const GetVolumes&, const GetVolumes&) = default;
};
struct VolumeRow {
  std::string name;
  std::uint64_t bytes = 0;      // On the disk.
  WallTime used_at{};           // When a task with this volume was last started, or changed it.
  std::uint32_t tasks = 0;      // Tasks that use it now.
  std::uint64_t bytes_max = 0;  // The size that these tasks give it; 0: none.
  std::string driver{};         // The CSI plug-in that provides it; empty: it is on this disk.
  std::string id{};             // The plug-in knows it by this.
  std::string problem{};        // Why tasks cannot use it; empty: nothing is known to be wrong.
  std::string role{};           // Empty: it is unassigned.
  std::uint64_t generation = 0;
  bool is_stale = false;  // Another agent has a newer generation.
  std::string creator{};  // The service or job whose task created it. Empty: it is not known.
  WallTime created_at{};  // 0: it is not known.
  CLUSTER_FIELDS(name, bytes, used_at, tasks, bytes_max, driver, id, problem, role, generation,
                 is_stale, creator, created_at)
  friend bool operator==(const VolumeRow&, const VolumeRow&) = default;
};
struct VolumeRows {
  std::vector<VolumeRow> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const VolumeRows&, const VolumeRows&) = default;
};
// Deletes a volume with its contents. The response is Done, or a failure if a task uses it.
struct RemoveVolume {
  std::string name;
  CLUSTER_FIELDS(name)
  friend bool operator==(const RemoveVolume&, const RemoveVolume&) = default;
};

enum class VolumeAction : std::uint8_t {
  // The steps of a move (api/model/service_volumes.hpp), for the agent that gets the volume.
  fetch = 0,       // Copies the volume from the agent at `other`, while tasks may write to it.
  fetch_rest = 1,  // Copies the last difference. No task can use the volume there meanwhile.
  adopt = 2,       // Makes the complete copy this agent's volume. `not_found`: there is none.
  discard = 3,     // Stops copying, and deletes the copy.
  // The plug-in of an external volume takes a snapshot with the name `other`.
  snapshot = 4,
  supersede = 5,  // Marks the copy as stale, unless it has reached the generation `move`.
  assign = 6,     // Gives the volume to the role `other`.
  identify = 7,   // Gives the copy that this move has adopted the `VolumeIdentity` in `other`.
  // With `move` 0, `supersede` marks the copy that has the id in `other`, and `identify` undoes it.
};
constexpr VolumeAction last_value(VolumeAction) { return VolumeAction::identify; }
// True for the actions that change only a volume's `VolumeIdentity`, and none of its files.
constexpr bool changes_identity(VolumeAction action) {
  return action == VolumeAction::supersede || action == VolumeAction::assign ||
         action == VolumeAction::identify;
}
// Begins work on a volume, or asks how far it is. The response is VolumeProgress, at the work's end
// or after `wait`. After a failure, the same request begins anew.
struct ChangeVolume {
  std::string name;
  VolumeAction action = VolumeAction::fetch;
  std::uint64_t move = 0;  // Its number. Requests of earlier moves have no effect.
  std::string other{};
  Duration wait{};
  std::string other_agent{};  // The id of the agent whose address is `other`.
  CLUSTER_FIELDS(name, action, move, other, wait, other_agent)
  friend bool operator==(const ChangeVolume&, const ChangeVolume&) = default;
};
struct VolumeProgress {
  bool is_done = false;
  std::string id{};  // That of a snapshot.
  CLUSTER_FIELDS(is_done, id)
  friend bool operator==(const VolumeProgress&, const VolumeProgress&) = default;
};

// Asks how clients on the agent's machine reach a service. The response is NameRows.
struct GetNames {
  std::string service;
  CLUSTER_FIELDS(service)
  friend bool operator==(const GetNames&, const GetNames&) = default;
};
// A row with this `client` has the problem of a published port, and not one of the name.
inline constexpr const char* published_port_client = "(published)";
struct NameRow {
  std::string service;  // Or an instance: "kafka-0.kafka". Empty: the row concerns all services.
  std::string address;  // The name leads there; empty: it has no address on this machine.
  std::string problem;  // Why clients do not reach it there; empty: nothing is known to be wrong.
  // A row with a `client` counts what the proxy of this machine has passed on for it.
  std::string client{};
  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  CLUSTER_FIELDS(service, address, problem, client, requests, errors)
  friend bool operator==(const NameRow&, const NameRow&) = default;
};
struct NameRows {
  std::vector<NameRow> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const NameRows&, const NameRows&) = default;
};

// Asks an agent for the digest that the name of an image means now. The response is ImageDigest.
struct ResolveImage {
  std::string image;
  std::string task{};          // Asks instead for the digest that this running task of a job uses.
  Bytes credentials{};         // The value of `rules::registry_secret`; empty: there is none.
  bool pulls = false;          // Pulls the image into the cache instead, and yields no digest.
  bool lists_volumes = false;  // Yields its VOLUME paths instead: see `image_volumes_text`.
  bool names_user = false;     // Yields its USER instead.
  CLUSTER_FIELDS(image, task, credentials, pulls, lists_volumes, names_user)
  friend bool operator==(const ResolveImage&, const ResolveImage&) = default;
};
struct ImageDigest {
  std::string digest;
  CLUSTER_FIELDS(digest)
  friend bool operator==(const ImageDigest&, const ImageDigest&) = default;
};

struct StopAgent {
  bool kill_tasks = false;
  CLUSTER_FIELDS(kill_tasks)
  friend bool operator==(const StopAgent&, const StopAgent&) = default;
};

inline RequestDescriptor descriptor_of(const GetUsage&) {
  static constexpr MethodRoute routes[] = {{.http = "GET usage",
                                            .call = "usage",
                                            .summary = "Measure what all running tasks use",
                                            .options = "job"}};
  return {.effect = only_reads(), .permission = for_some(Right::view), .routes = {"Tasks", routes}};
}

inline RequestDescriptor descriptor_of(const GetVolumes&) {
  static constexpr MethodRoute routes[] = {{.http = "GET volumes",
                                            .call = "volumes",
                                            .summary = "List volumes",
                                            .options = "agent",
                                            .takes_project = true}};
  return {
      .effect = only_reads(), .permission = for_some(Right::view), .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const RemoveVolume&) {
  static constexpr MethodRoute routes[] = {{.http = "POST volumes/{volume}/remove",
                                            .call = "remove_volume",
                                            .summary = "Delete a volume",
                                            .options = "agent"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run, Right::agents),
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const StopAgent&) {
  static constexpr MethodRoute routes[] = {{.http = "POST agents/{agent}/stop",
                                            .call = "stop_agent",
                                            .summary = "Stop an agent's process",
                                            .note = "`agent` is an id or a host name.",
                                            .options = "kill_tasks"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::agents),
          .routes = {"Agents", routes}};
}

inline RequestDescriptor descriptor_of(const GetNames&) {
  return {.effect = only_reads(), .permission = for_some(Right::view)};
}

inline RequestDescriptor descriptor_of(const ResolveImage&) {
  return {.effect = only_reads(),
          .permission = for_object(),
          .no_route = "only the leader, migrations and local deployments send it"};
}

inline RequestDescriptor descriptor_of(const ChangeVolume& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST volumes/{volume}/assign",
                                            .call = "assign_volume",
                                            .summary = "Give a volume to a role",
                                            .options = "agent"},
                                           {.http = "POST volumes/{volume}/share",
                                            .call = "share_volume",
                                            .summary = "Share a volume with all roles",
                                            .options = "agent"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::agents),
          .wait = request.wait,
          .routes = {"Volumes", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using MonitorRequests =
    NamedTypes<Named<"getUsage", GetUsage>, Named<"getVolumes", GetVolumes>,
               Named<"removeVolume", RemoveVolume>, Named<"stopAgent", StopAgent>,
               Named<"getNames", GetNames>, Named<"resolveImage", ResolveImage>,
               Named<"changeVolume", ChangeVolume>>;
using MonitorAnswers =
    NamedTypes<Named<"usage", UsageRows>, Named<"volumes", VolumeRows>, Named<"names", NameRows>,
               Named<"imageDigest", ImageDigest>, Named<"volumeProgress", VolumeProgress>>;
template <In<MonitorRequests, MonitorAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
