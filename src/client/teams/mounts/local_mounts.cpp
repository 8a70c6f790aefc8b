#include "client/teams/mounts/local_mounts.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/wire/project_messages.hpp"
#include "base/files/host_paths.hpp"
#include "client/access/host_privileges.hpp"
#include "client/steps/problems.hpp"
#include "client/teams/mounts/local_agents.hpp"
#include "client/teams/mounts/local_paths.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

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

bool is_mounted_writable(const std::vector<JobSpec*>& jobs, const std::string& source) {
  const auto writes = [&](const VolumeMount& mount) {
    return mount.source == source && !mount.read_only;
  };
  return std::ranges::any_of(jobs, [&](const JobSpec* job) {
    return std::ranges::any_of(job->stages, [&](const StageSpec& stage) {
      return std::ranges::any_of(stage.settings.volumes, writes);
    });
  });
}

// The project needs grants for these paths, which have no symlinks.
struct NeededGrants {
  std::vector<std::string> writable{};
  std::vector<std::string> readable{};
};

NeededGrants paths_to_grant(const LocalAgents& agents, const std::vector<JobSpec*>& jobs,
                            const LocalMounts& mounts, const std::vector<std::string>& own) {
  NeededGrants granted;
  if (!is_project_name(mounts.project) || mounts.project == default_project) return granted;
  for (const auto& [source, job] : host_sources_of(jobs)) {
    const std::string real = agentlib::real_host_path(source);
    const bool is_own = agentlib::is_within_paths(source, own);
    const bool needs_grant = is_own ? agentlib::grantable_path(source, mounts.directory).has_value()
                                    : agents.is_own_rootless &&
                                          agentlib::has_only_system_links(source) &&
                                          !agentlib::is_within_paths(real, agents.host_paths);
    if (!needs_grant || agentlib::is_within_paths(real, granted.writable)) continue;
    const bool writes = is_own || is_mounted_writable(jobs, source);
    (writes ? granted.writable : granted.readable).push_back(real);
  }
  return granted;
}

void add_forbidden_paths(const LocalAgents& agents, const std::vector<JobSpec*>& jobs,
                         const NeededGrants& granted, std::vector<Error>& problems) {
  std::vector<std::string> allowed = granted.writable;
  allowed.insert(allowed.end(), agents.host_paths.begin(), agents.host_paths.end());
  std::string options;
  std::set<std::string> advised;
  bool has_links = false;
  for (const auto& [source, job] : host_sources_of(jobs)) {
    const std::string real = agentlib::real_host_path(source);
    if (agentlib::is_within_paths(real, allowed)) continue;
    if (agentlib::is_within_paths(real, granted.readable) && !is_mounted_writable(jobs, source))
      continue;
    problems.push_back(
        {Errc::permission,
         job + " mounts " + source +
             (real == source ? " of this machine" : ", which a symlink leads to " + real)});
    if (advised.insert(real).second) options += " --host-path " + real;
    has_links |= real != source;
  }
  if (options.empty()) return;
  problems.back().context += has_links ? "; if you intend it, " : "; ";
  problems.back().context += "allow that with `cluster up" + options + "`";
}

void add_missing_paths(const std::vector<JobSpec*>& jobs, std::vector<Error>& problems) {
  std::map<std::string, std::string> missing;
  std::vector<std::string> writable;  // Another job may create a source within these.
  for (const JobSpec* job : jobs) {
    for (const StageSpec& stage : job->stages) {
      for (const VolumeMount& mount : stage.settings.volumes) {
        if (mount.kind != VolumeKind::host || is_time_zone_mount(mount)) continue;
        const std::string why = agentlib::why_source_is_missing(mount);
        if (why.empty() && !mount.read_only) writable.push_back(mount.source);
        if (why.empty() || stage.instances == 0 || !job->schedule.times.empty()) continue;
        missing.emplace(mount.source, job->name + " mounts " + mount.source + ", which " + why);
      }
    }
  }
  for (const auto& [source, text] : missing) {
    if (!agentlib::is_within_paths(source, writable)) problems.push_back({Errc::failed, text});
  }
}

Result<std::vector<std::string>> grant_local_mounts(const Call& call, const LocalAgents& agents,
                                                    const LocalMounts& mounts,
                                                    const NeededGrants& granted) {
  if (granted.writable.empty() && granted.readable.empty()) return std::vector<std::string>();
  const auto projects = call.ask<wire::ProjectRows>(wire::GetProjects()).get();
  if (!projects) return projects.error();
  const auto project = std::ranges::find(projects->rows, mounts.project, &ProjectInfo::name);
  if (project == projects->rows.end())
    return Error{Errc::not_found, "there is no project " + mounts.project};
  const agentlib::HostPathUser user{.project = mounts.project,
                                    .role = project->role.empty() ? "*" : project->role};
  for (const std::string& directory : agents.directories) {
    if (auto done = agentlib::grant_host_paths(directory, user, granted.writable, granted.readable);
        !done)
      return std::move(done).error();
  }
  std::string list;
  for (const std::string& path : granted.writable) list += (list.empty() ? "" : ", ") + path;
  for (const std::string& path : granted.readable)
    list += (list.empty() ? "" : ", ") + path + " (read-only)";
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
  std::vector<Error> problems;
  for (const JobSpec* job : jobs) {
    if (auto noted = note_data_places(*agents, *job, mounts.directory, own, project_notes); !noted)
      problems.push_back(noted.error());
  }
  if (agents->why_remote.empty()) {
    const auto paths = paths_to_grant(*agents, jobs, mounts, own);
    add_forbidden_paths(*agents, jobs, paths, problems);
    if (!mounts.may_be_missing) add_missing_paths(jobs, problems);
    if (problems.empty()) return grant_local_mounts(call, *agents, mounts, paths);
  }
  if (auto checked = join_problems(problems); !checked) return checked.error();
  std::set<std::string> volumes;
  std::set<std::string> filled;
  for (const auto& [key, place] : project_notes) {
    if (!key.starts_with(mount_note_prefix) || place != "volume") continue;
    const std::string path = key.substr(mount_note_prefix.size());
    volumes.insert(path);
    if (project_notes.contains(std::string(initial_files_note_prefix) + volume_named_after(path)))
      filled.insert(path);
  }
  auto notes = transfers::replace_local_mounts(jobs, mounts.directory, own, volumes, filled);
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
