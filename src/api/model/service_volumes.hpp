// Remembers which agents have the persistent volumes of services, so that instances return to their
// data. Only volumes to which one instance writes at a time are remembered.
//
// The state stores them in a document for each service (`DocumentRecord`). It stays when the
// service is removed, so that a service of the same name finds its volumes again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "api/model/job.hpp"
#include "api/model/volume_identity.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

// Instances with higher numbers do not return to their volumes, because a document has to fit into
// an entry of the log. Ordered services have no more instances.
inline constexpr std::uint32_t instances_with_homes_max = 1'000;

// The `unreachable_max` of a task that must not be replaced while its agent is away.
inline constexpr Duration pinned_unreachable_max = std::chrono::hours(24 * 365);

// A volume, and the agent that has it.
struct VolumeHome {
  std::uint32_t instance = 0;  // The number of the instance that uses the volume.
  std::string volume{};        // Its name on the agent: "db.0.data".
  std::string agent{};         // The agent's id. Empty: the agent was given up.
  // A record from before format 10 lacks the other fields.
  std::string id{};  // Empty: the agent has not reported it yet.
  std::uint64_t generation = 0;
  VolumeOrigin origin = VolumeOrigin::current;  // `current` once the agent has the generation.
  std::string role{};
  std::uint32_t megabytes = 0;  // Its size, which stays reserved.
  CsiHandle csi{};
  std::uint64_t newest = 0;  // Not 0: agents know of this higher generation.
  std::string rival{};       // This agent has a different copy that is at least as new.
  bool must_stop = false;    // The instance's task uses another copy, and has to end.
  std::string problem{};     // Why the instance does not start, as a sentence about "it".
  std::string note{};        // Why the instance has changed to this copy without a request.
  // Not 0: the masters were restored, and an agent that has not reported to them may have a
  // generation up to this one. Since format 12.
  std::uint64_t forgotten_max = 0;
  CLUSTER_FIELDS(instance, volume, agent, id, generation, origin, role, megabytes, csi, newest,
                 rival, must_stop, problem, note, forgotten_max)
  friend bool operator==(const VolumeHome&, const VolumeHome&) = default;
};

// The steps in which the volumes of an instance move to another agent. Each is committed before it
// begins.
enum class MoveStep : std::uint8_t {
  copying = 0,    // The instance runs, and the other agent copies its volumes.
  stopping = 1,   // From here on, the instance does not start. Its task is ended.
  finishing = 2,  // No task is left, and the other agent copies the last difference.
  arriving = 3,   // The copies are complete, and the other agent makes them its volumes.
  failed = 4,     // The instance stays where it was. `problem` says why.
};

struct VolumeMove {
  std::uint32_t instance = 0;
  std::uint64_t number = 0;  // Later moves have higher ones.
  std::string from{};        // The ids of the agents.
  std::string to{};
  MoveStep step = MoveStep::copying;
  std::string problem{};
  CLUSTER_FIELDS(instance, number, from, to, step, problem)
  friend bool operator==(const VolumeMove&, const VolumeMove&) = default;
};

struct ServiceVolumes {
  std::string service{};
  std::vector<VolumeHome> homes{};  // Ordered by instance and volume.
  std::vector<VolumeMove> moves{};  // At most one for each instance.
  // Fields that only newer versions know. Masters of this version then start no instance that may
  // have volumes.
  std::map<std::string, std::string> newer{};
  // `newer` is missing on purpose: its entries stand beside the others.
  CLUSTER_FIELDS(service, homes, moves)
  friend bool operator==(const ServiceVolumes&, const ServiceVolumes&) = default;
};

// True if nobody else may write to the volume while a task with this mount runs.
bool is_lone(const VolumeMount&);
// Returns the names of those `volumes_of` the instance whose files are on the agent's own disk.
std::vector<std::string> local_volumes_of(const JobSpec& job, std::uint32_t instance);
// Returns the names of such volumes on agents that an instance of a service uses. Its other volumes
// may bind it to an agent too. `job` is of any kind.
std::vector<std::string> volumes_of(const JobSpec& job, std::uint32_t instance);

// Returns the mounts of one instance's task. In an ordered service "data" becomes "db.1.data", and
// with `per_instance` "data-1".
std::vector<VolumeMount> mounts_of(const TaskSettings&, const std::string& service,
                                   std::uint32_t instance);
// Returns the service to whose instance a volume with this name would belong, if it is ordered.
std::optional<std::string> owner_of_volume(std::string_view volume);

// Returns null if it is not known where the volume is.
const VolumeHome* find_home(const ServiceVolumes&, std::uint32_t instance,
                            const std::string& volume);
void set_home(ServiceVolumes&, VolumeHome);  // Replaces the one that is known.
bool has_home_on(const ServiceVolumes&, const AgentId&);
// Returns null if this version of the service does not write to the volume.
const VolumeMount* find_mount(const JobSpec&, const VolumeHome&);

// Returns a path of its machine to which the task writes alone, or an empty text.
std::string written_host_path(const TaskSettings&);
// Returns how long a task of the stage runs on while its agent is unreachable. By default, that is
// not limited if it can run nowhere else, or its replacement would be a second writer.
Duration unreachable_max_of(const JobSpec&, std::size_t stage);
// True if the recorded copy may not be the newest, so that no task may run on it.
bool is_disputed(const VolumeHome&);
// True if restored masters cannot tell yet whether the recorded copy is the newest. A task may go
// on, but none starts, and the volume does not move.
bool is_unconfirmed(const VolumeHome&);
// Says why the copy must not move; empty if it may.
std::string obstacle_to_move(const VolumeHome&);
std::uint64_t highest_generation(const VolumeHome&);  // No copy has a higher one.
// Begins a generation above all that may exist, which ends a dispute and confirms the copy.
void begin_generation(VolumeHome&, VolumeOrigin);
// Lets the instance start on any agent. `why` is said about its agent: "was declared gone".
void give_up(VolumeHome&, const std::string& why);
// `roles` are those of all versions of the service.
VolumeClaim claim_of(const VolumeHome&, const VolumeMount&, std::string role,
                     const std::vector<std::string>& roles);
bool may_use_volume(const std::vector<std::string>& roles, std::string_view owner);
// Says which external volume of the instance an agent with these features cannot attach; empty if
// it can attach all.
std::string why_inaccessible(const ServiceVolumes&, const JobSpec&, std::uint32_t instance,
                             const std::vector<AgentFeature>&);

// Returns the instance's latest move, unless that has succeeded; else null.
const VolumeMove* find_move(const ServiceVolumes&, std::uint32_t instance);
const VolumeMove* move_under_way(const ServiceVolumes&, std::uint32_t instance);  // Or null.
void set_move(ServiceVolumes&, VolumeMove);  // Replaces the instance's earlier one.
bool is_under_way(const VolumeMove&);
// True if the instance must not start anywhere.
bool holds_back(const VolumeMove&);

// For documents. What this version does not understand is kept in `newer`.
std::string to_json(const ServiceVolumes&);
Result<ServiceVolumes> parse_service_volumes(std::string_view json);

// The name of the document that stores the volumes of a service.
std::string document_of_volumes(std::string_view service);
// Returns the service whose volumes a document stores; none if it stores something else.
std::optional<std::string> service_of_volumes(std::string_view document);

namespace documents {
inline constexpr DocumentKind<ServiceVolumes> volumes{
    .prefix = "volumes/", .decode = parse_service_volumes, .encode = to_json};
}  // namespace documents

}  // namespace cluster

template <>
struct cluster::Words<cluster::MoveStep> {
  static constexpr std::array<std::string_view, 5> all{"copying", "stopping", "finishing",
                                                       "arriving", "failed"};
};
