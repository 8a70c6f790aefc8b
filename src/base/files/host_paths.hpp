// Decides which paths of the machine tasks may mount: those of `AgentOptions::host_paths`, and
// those that somebody has granted who may write to the agent's directory.
//
//   host-paths/_agent     the agent's id, by which a client recognises a directory of its machine
//   host-paths/PROJECT    the project's role, then one line for each path that its tasks may mount
//   host-paths/PROJECT.NAME    the same for the jobs whose ids begin with "NAME-", in any role
//
// A line that begins with "ro " allows only read-only mounts.
//
// Granted paths have no symlinks and are compared literally, so a task cannot widen a grant by
// replacing a directory with a symlink.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/task/time_zone_mount.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

// A grant names the role too, because another one may later create a project of the same name.
struct HostPathUser {
  std::string project;
  std::string role;
  std::string job{};  // The id of the task's job, if it has one.
};

void mark_agent_directory(const std::string& directory, const AgentId&);
// True if it belongs to this agent, and this process may grant paths there.
bool may_grant_host_paths(const std::string& directory, const AgentId&);
// True if the agent runs as the user of this process, and that is not root.
bool is_own_rootless_agent(const std::string& directory);
// True if this machine has no such directory, or if it belongs to another agent.
bool is_on_other_machine(const std::string& directory, const AgentId&);

// Returns the real path, unless it has a symlink after the part that it shares with the
// application's directory. A task may have created such a symlink under an earlier grant.
std::optional<std::string> grantable_path(const std::string& path, const std::string& application);
std::vector<std::string> granted_host_paths(const std::string& directory, const HostPathUser& user);
std::vector<std::string> readable_host_paths(const std::string& directory,
                                             const HostPathUser& user);
Result<void> grant_host_paths(const std::string& directory, const HostPathUser& user,
                              const std::vector<std::string>& paths,
                              const std::vector<std::string>& readable = {});
void revoke_host_paths(const std::string& directory, const std::string& project);

// Returns the holder of a grant that is only for the jobs whose ids begin with "NAME-".
HostPathUser job_grantee(const std::string& project, const std::string& name);
std::vector<std::string> job_grant_names(const std::string& directory, const std::string& project);
std::vector<std::string> paths_granted_to_job(const std::string& directory,
                                              const HostPathUser& user);

// True if root owns all symlinks on the way, so that no task without root has created one.
bool has_only_system_links(const std::string& path);
// Says why this process could not provide the source of a mount; empty if it could.
std::string why_source_is_missing(const VolumeMount&);

// Resolves the symlinks in the part of an absolute path that exists.
std::string real_host_path(const std::string& path);
bool is_within_paths(const std::string& path, const std::vector<std::string>& directories);

// Returns the paths without the suffix ":map-ids", by which the operator allows `map_ids` there.
std::vector<std::string> unmarked_host_paths(std::vector<std::string> host_paths);
// True if the real path is within a marked host path or a grant.
bool may_map_ids(const std::string& path, const std::vector<std::string>& host_paths,
                 const std::string& directory, const HostPathUser& user);

}  // namespace cluster::agentlib
