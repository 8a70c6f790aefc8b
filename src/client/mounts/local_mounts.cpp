#include "client/mounts/local_mounts.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "agentlib/image/image_name.hpp"
#include "agentlib/preparation/host_mounts.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/project_names.hpp"
#include "transfers/local_paths.hpp"
#include "wire/file_messages.hpp"
#include "wire/project_messages.hpp"
#include "wire/resource_messages.hpp"

namespace cluster::calls {
namespace {

struct LocalAgents {
  std::vector<std::string> directories{};  // Empty: the cluster is not local.
  std::vector<std::string> host_paths{};
};

// Fails instead of guessing, because the answer decides where the application's data is.
Result<LocalAgents> find_local_agents(const Call& call) {
  auto agents = call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents) return std::move(agents).error();
  std::erase_if(agents->rows, [](const wire::AgentRow& row) {
    return row.record.state == AgentRecord::State::gone;
  });
  const auto is_on_loopback = [](const wire::AgentRow& row) {
    return agentlib::is_loopback(row.record.endpoint.host);
  };
  if (!std::ranges::all_of(agents->rows, is_on_loopback)) return LocalAgents();
  LocalAgents local;
  std::vector<AgentId> absent;
  Error error{
      Errc::unreachable,
      "no connected agent supports the application's bind mounts; start or upgrade the agents"};
  for (const wire::AgentRow& row : agents->rows) {
    const AgentId& id = row.record.id;
    Result<wire::HostPaths> its = error;
    if (unmet_need({need_of_bind_options}, row.features).empty()) {
      its = call.ask_agent<wire::HostPaths>({id, row.record.endpoint}, wire::GetHostPaths()).get();
    }
    if (!its) {
      error = its.error();
      absent.push_back(id);
      continue;
    }
    if (!agentlib::may_grant_host_paths(its->directory, id)) return LocalAgents();
    local.directories.push_back(its->directory);
    for (const std::string& path : its->paths)
      local.host_paths.push_back(agentlib::real_host_path(path));
  }
  if (local.directories.empty()) return error;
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
        if (mount.kind == VolumeKind::host && !agentlib::is_time_zone_mount(mount))
          sources.emplace(mount.source, job->name);
      }
    }
  }
  return sources;
}

Result<std::vector<std::string>> grant_local_mounts(const Call& call, const LocalAgents& agents,
                                                    const std::vector<JobSpec*>& jobs,
                                                    const LocalMounts& mounts,
                                                    const std::vector<std::string>& own) {
  std::vector<std::string> granted;
  std::string list;
  for (const auto& [source, job] : host_sources_of(jobs)) {
    if (agentlib::is_within_paths(source, granted) ||
        agentlib::is_within_paths(agentlib::real_host_path(source), agents.host_paths))
      continue;
    if (!agentlib::is_within_paths(source, own) || !is_project_name(mounts.project) ||
        mounts.project == default_project) {
      return Error{Errc::permission,
                   job + " mounts " + source +
                       " of this machine; allow that with `cluster up --host-path " + source + "`"};
    }
    granted.push_back(source);
    list += (list.empty() ? "" : ", ") + agentlib::real_host_path(source);
  }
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
  return std::vector{"project " + mounts.project + " may mount " + list};
}

}  // namespace

Result<std::vector<std::string>> resolve_local_mounts(const Call& call,
                                                      const std::vector<JobSpec*>& jobs,
                                                      const LocalMounts& mounts) {
  if (host_sources_of(jobs).empty()) return std::vector<std::string>();
  std::vector<std::string> own = mounts.paths;
  if (mounts.directory.size() > 1) own.push_back(mounts.directory);
  const auto agents = find_local_agents(call);
  if (!agents) return agents.error();
  if (!agents->directories.empty()) return grant_local_mounts(call, *agents, jobs, mounts, own);
  auto notes = transfers::replace_local_mounts(jobs, mounts.directory, own);
  if (!notes) return notes;
  for (std::string& note : *notes) note.insert(0, "the cluster is remote, so ");
  for (const auto& [source, job] : host_sources_of(jobs)) {
    notes->push_back(job + " mounts " + source +
                     " of its agent's machine, which needs `--host-path " + source + "`");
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
