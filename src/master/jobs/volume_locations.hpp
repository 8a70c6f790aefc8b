// Finds the data of volumes that no instance owns, so that no task starts on an empty volume while
// another agent has one of that name (docs/adr/0052-volume-names-and-attached-output.md).
//
// The agent of such a volume is committed before its first task starts. Agents' reports cover the
// volumes that have no record, or several copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/model/colocation.hpp"
#include "base/reasons/statement.hpp"
#include "master/jobs/instances.hpp"
#include "master/jobs/rooms.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

struct VolumeSearch {
  const ClusterState& state;
  const Market& market;
  const JobSpec& job;
  std::size_t stage = 0;
  std::uint32_t instance = 0;
  AgentId home{};              // Where the task would run otherwise; empty: anywhere.
  bool is_new_leader = false;  // Agents may still be reconnecting.
};

struct VolumeLocations {
  std::map<std::string, AgentId> found{};  // These must be recorded before the task is placed.
  reasons::Statement problem{};            // Why the task has to wait.
  // The other fields are about a task without a group.
  std::map<std::string, FollowedVolume> followed{};  // Like `found`.
  std::vector<std::string> unplaced{};  // The agent that is chosen must be recorded for these.
  std::set<AgentId> holders{};          // If there are any, the task runs on one of them.
  reasons::Statement waits{};           // Says so, in case none of them can take it.
};

VolumeLocations locate_volumes(const VolumeSearch&);

// True if tasks find this volume by its name, and only agents' reports can tell where it is.
bool lacks_volume_record(const ClusterState&, const std::string& volume);
// True if this service or job may create a volume of one name on each of its agents.
bool keeps_volumes_per_agent(const ClusterState&, const std::string& creator);

// Returns the agent that the state records for a volume of this task, which has no group. The id is
// empty if there is none, or the task's placement rules forbid it.
AgentId find_recorded_holder(const ClusterState&, const JobSpec&, std::size_t stage,
                             std::uint32_t instance);

// Says why the task would be a second writer of a volume on the agent; empty if it would not. A
// `shared` mount and a co-location group ask for several writers, and so do the tasks of one batch.
// `gang` has the agents of members that are placed, but not launched yet.
std::string why_second_writer(const ClusterState&, const JobInstances&, const InstanceRef&,
                              const AgentId&, const std::vector<const AgentRecord*>& gang);

// Returns the agents that would refuse the task, each with the volume of which it has a stale copy.
std::map<AgentId, std::string> find_stale_holders(const ClusterState&, const Market&,
                                                  const TaskSettings&);

// Returns the agent that a task without a home tries first, or an empty id. New volumes stay near
// the project's others while there is room, so that a later task can mount any of them together.
AgentId preferred_volume_agent(const ClusterState&, const TaskSettings&);

}  // namespace cluster::jobs
