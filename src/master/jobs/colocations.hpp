// Keeps the tasks of a co-location group on one agent (api/model/colocation.hpp). The agent is
// committed before the first task is launched, and is replaced only when it is evacuated or gone.
#pragma once

#include <map>
#include <optional>
#include <string>

#include <vector>
#include "api/model/colocation.hpp"
#include "api/model/volume_set.hpp"
#include "base/reasons/statement.hpp"
#include "cluster/task_settings.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

struct GroupHome {
  AgentId agent{};  // Empty: the task cannot run, because of `problem`.
  reasons::Statement problem{};
};

// Returns none if a task with these settings may run on any agent.
std::optional<GroupHome> find_group_home(const ClusterState&, const TaskSettings&);

bool has_groups(const ClusterState&);  // True if an unfinished job is in a group.
// Returns the unfinished jobs with a stage in the group.
std::vector<const JobRecord*> jobs_in_group(const ClusterState&, const std::string& project,
                                            const std::string& group);

// The same for all groups in a document (colocation_pages.hpp).
std::vector<const JobRecord*> jobs_in_page(const ClusterState&, const std::string& document);

// True if `record_group_home` returns a command. This is much cheaper.
bool lacks_group_home(const ClusterState&, const TaskSettings&);
// Returns the next command that must be applied before such a task is launched on `agent`, if any.
std::optional<SetDocument> record_group_home(const ClusterState&, const TaskSettings&,
                                             const AgentId& agent);

// True if groups record the agent of this mount's volume. A writable layer is never shared, so it
// needs no entry.
bool is_on_agent_disk(const VolumeMount&);
// Returns an empty id if no group has used the volume, or its agent is gone.
AgentId find_volume_agent(const ClusterState&, const std::string& volume);
// Returns the agent with the most among a sample of the project's volumes, or an empty id.
AgentId find_main_volume_agent(const ClusterState&, const std::string& project);
// Returns the command that records the agents of existing volumes, if that changes anything.
std::optional<SetDocument> record_volume_agents(const ClusterState&, const std::string& project,
                                                const std::map<std::string, AgentId>& volumes);

// Returns the pages without a volume that was deleted on `agent`, so that a new one of that name
// may be anywhere. The agent's last volume takes its idle groups along. The volume's page is last.
std::vector<SetDocument> forget_group_volume(const ClusterState&, const std::string& volume,
                                             const std::string& agent);

// Returns the entries that name the agent, by project.
std::map<std::string, ColocationRecord> colocations_on(const ClusterState&, const AgentId&);
std::optional<FollowedVolume> find_followed(const ClusterState&, const std::string& volume);

// Returns the next command that stores these entries, also in place of other ones.
std::optional<SetDocument> record_followed(const ClusterState&, const std::string& project,
                                           const std::map<std::string, FollowedVolume>&);

// These two change one document at a time, and return none when nothing is left to do.
// The first keeps existing entries. The second removes the entries of a set that has no target.
std::optional<SetDocument> follow_volumes(const ClusterState&,
                                          const std::map<std::string, FollowedVolume>&);
std::optional<SetDocument> relocate_groups(const ClusterState&, const AgentId& from,
                                           const VolumeSet&);

}  // namespace cluster::jobs
