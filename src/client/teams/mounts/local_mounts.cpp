#include "client/teams/mounts/local_mounts.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "api/images/image_name.hpp"
#include "api/model/colocation.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/files/host_paths.hpp"
#include "base/task/task_needs.hpp"
#include "client/access/host_privileges.hpp"
#include "client/teams/mounts/local_paths.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

struct LocalAgents {
  std::vector<std::string> directories{};  // The caller may grant paths in these.
  std::vector<std::string> host_paths{};
  std::string why_remote{};     // Empty: the cluster is local.
  bool has_agent_here = false;  // At least one seems to run on this machine.
};

// Fails instead of guessing, because the answer decides where the application's data is.
Result<LocalAgents> find_local_agents(const Call& call) {
  auto agents = call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents) return std::move(agents).error();
  std::erase_if(agents->rows, [](const wire::AgentRow& row) {
    return row.record.state == AgentRecord::State::gone;
  });
  LocalAgents local;
  std::vector<AgentId> absent;
  Error error{
      Errc::unreachable,
      "no connected agent supports the application's bind mounts; start or upgrade the agents"};
  for (const wire::AgentRow& row : agents->rows) {
    const AgentId& id = row.record.id;
    const std::string elsewhere = "agent " + row.record.hostname + " is not local";
    if (!agentlib::is_loopback(row.record.endpoint.host)) {
      if (local.why_remote.empty()) local.why_remote = elsewhere;
      continue;
    }
    Result<wire::HostPaths> its = error;
    if (unmet_need({need_of_bind_options}, row.features).empty()) {
      its = call.ask_agent<wire::HostPaths>({id, row.record.endpoint}, wire::GetHostPaths()).get();
    }
    if (!its) {
      error = its.error();
      absent.push_back(id);
      continue;
    }
    if (agentlib::is_on_other_machine(its->directory, id)) {
      if (local.why_remote.empty()) local.why_remote = elsewhere;
      continue;
    }
    local.has_agent_here = true;
    if (!agentlib::may_grant_host_paths(its->directory, id)) {
      local.why_remote = "you cannot read " + its->directory + "/host-paths/_agent";
      continue;
    }
    local.directories.push_back(its->directory);
    local.host_paths.insert(local.host_paths.end(), its->paths.begin(), its->paths.end());
  }
  if (local.directories.empty() && local.why_remote.empty()) return error;
  if (local.directories.empty()) return local;
  // An agent of `cluster up` that is down needs the grants when it returns.
  for (const AgentId& id : absent) {
    for (const std::string& directory : transfers::sibling_directories(local.directories.front())) {
      if (agentlib::may_grant_host_paths(directory, id)) local.directories.push_back(directory);
    }
  }
  return local;
}

// Returns the name of a job for each source.
std::map<std::string, std::string> host_sources_of(const std::vector<JobSpec*>& jobs) {
  std::map<std::string, std::string> sources;
  for (const JobSpec* job : jobs) {
    for (const StageSpec& stage : job->stages) {
      for (const VolumeMount& mount : stage.settings.volumes) {
        if (mount.kind == VolumeKind::host && !is_time_zone_mount(mount))
          sources.emplace(mount.source, job->name);
      }
    }
  }
  return sources;
}

// Fails if a path's data would change its place, or if the user may expect a bind mount.
Result<void> note_data_places(const LocalAgents& agents, const JobSpec& job,
                              const std::string& directory, const std::vector<std::string>& own,
                              std::map<std::string, std::string>& notes) {
  const bool is_local = agents.why_remote.empty();
  for (const StageSpec& stage : job.stages) {
    for (const VolumeMount& mount : stage.settings.volumes) {
      if (mount.kind != VolumeKind::host || !agentlib::is_within_paths(mount.source, own)) continue;
      const std::string path = transfers::relative_mount_path(mount.source, directory);
      const std::string key = std::string(mount_note_prefix) + path;
      const std::string place = notes.contains(key) ? notes.at(key) : "";
      if (is_local && place == "volume") {
        return Error{Errc::conflict, job.name + " has the data of " + path + " in the volume " +
                                         volume_named_after(path) +
                                         ", but the cluster is local now; mount that named volume "
                                         "instead, or rename the directory to use its files"};
      }
      if (mount.read_only || place == "volume") continue;
      if (!is_local && (place == "bind" || agents.has_agent_here)) {
        return Error{
            Errc::conflict,
            job.name + " writes to " + path + ", which cannot be a bind mount, because " +
                agents.why_remote +
                "; deploy as the agents' user with all agents on this machine, mount it read-only "
                "to upload it, or use a named volume and fill it with `cluster cp`"};
      }
      if (is_local) notes[key] = "bind";
    }
  }
  return {};
}

// Returns the paths that the project needs a grant for, without symlinks.
Result<std::vector<std::string>> paths_to_grant(const LocalAgents& agents,
                                                const std::vector<JobSpec*>& jobs,
                                                const LocalMounts& mounts,
                                                const std::vector<std::string>& own) {
  const auto sources = host_sources_of(jobs);
  const bool has_project = is_project_name(mounts.project) && mounts.project != default_project;
  std::vector<std::string> granted;
  for (const auto& [source, job] : sources) {
    if (!has_project || !agentlib::is_within_paths(source, own)) continue;
    const auto path = agentlib::grantable_path(source, mounts.directory);
    if (path && !agentlib::is_within_paths(*path, granted)) granted.push_back(*path);
  }
  std::vector<std::string> allowed = granted;
  for (const std::string& path : agentlib::unmarked_host_paths(agents.host_paths))
    allowed.push_back(agentlib::real_host_path(path));
  for (const auto& [source, job] : sources) {
    const std::string real = agentlib::real_host_path(source);
    if (agentlib::is_within_paths(real, allowed)) continue;
    return Error{Errc::permission, job + " mounts " + source +
                                       (real == source ? " of this machine; "
                                                       : ", which a symlink leads to " + real +
                                                             "; if you intend it, ") +
                                       "allow that with `cluster up --host-path " + real + "`"};
  }
  return granted;
}

Result<std::vector<std::string>> grant_local_mounts(const Call& call, const LocalAgents& agents,
                                                    const LocalMounts& mounts,
                                                    const std::vector<std::string>& granted) {
  if (granted.empty()) return granted;
  const auto projects = call.ask<wire::ProjectRows>(wire::GetProjects()).get();
  if (!projects) return projects.error();
  const auto project = std::ranges::find(projects->rows, mounts.project, &ProjectInfo::name);
  if (project == projects->rows.end())
    return Error{Errc::not_found, "there is no project " + mounts.project};
  const agentlib::HostPathUser user{.project = mounts.project,
                                    .role = project->role.empty() ? "*" : project->role};
  for (const std::string& directory : agents.directories) {
    if (auto done = agentlib::grant_host_paths(directory, user, granted); !done)
      return std::move(done).error();
  }
  std::string list;
  for (const std::string& path : granted) list += (list.empty() ? "" : ", ") + path;
  return std::vector{"project " + mounts.project + " may mount " + list};
}

}  // namespace

Result<std::vector<std::string>> resolve_local_mounts(
    const Call& call, const std::vector<JobSpec*>& jobs, const LocalMounts& mounts,
    std::map<std::string, std::string>& project_notes) {
  if (host_sources_of(jobs).empty()) return std::vector<std::string>();
  std::vector<std::string> own = mounts.paths;
  if (mounts.directory.size() > 1) own.push_back(mounts.directory);
  const auto host =
      check_host_right(call, {.job = qualified_name(mounts.project, jobs.front()->name)}).get();
  if (!host) return host.error();
  const auto agents =
      host->is_allowed
          ? find_local_agents(call)
          : Result<LocalAgents>(LocalAgents{.why_remote = "you lack the right \"host\""});
  if (!agents) return agents.error();
  for (const JobSpec* job : jobs) {
    if (auto noted = note_data_places(*agents, *job, mounts.directory, own, project_notes); !noted)
      return noted.error();
  }
  if (agents->why_remote.empty()) {
    const auto paths = paths_to_grant(*agents, jobs, mounts, own);
    return paths ? grant_local_mounts(call, *agents, mounts, *paths) : paths;
  }
  std::set<std::string> volumes;
  for (const auto& [key, place] : project_notes) {
    if (key.starts_with(mount_note_prefix) && place == "volume")
      volumes.insert(key.substr(mount_note_prefix.size()));
  }
  auto notes = transfers::replace_local_mounts(jobs, mounts.directory, own, volumes);
  if (!notes) return notes;
  for (const std::string& path : volumes)
    project_notes[std::string(mount_note_prefix) + path] = "volume";
  for (std::string& note : *notes)
    note.insert(0, (host->is_allowed ? "the cluster is remote" : agents->why_remote) + ", so ");
  for (const auto& [source, job] : host_sources_of(jobs)) {
    notes->push_back(job + " mounts " + source +
                     " of its agent's machine, which needs `--host-path " + source +
                     "`, with `:map-ids` for writing");
  }
  return notes;
}

void revoke_local_mounts(const Call& call, const std::string& project) {
  if (!is_project_name(project)) return;
  const auto agents = find_local_agents(call);
  if (!agents) return;
  for (const std::string& directory : agents->directories)
    agentlib::revoke_host_paths(directory, project);
}

}  // namespace cluster::calls
