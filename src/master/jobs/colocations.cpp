#include "master/jobs/colocations.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "api/model/colocation.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/project_names.hpp"

namespace cluster::jobs {
namespace {

struct StoredGroups {
  ColocationRecord record{};
  std::uint64_t revision = 0;
};

std::string document_of_groups(const std::string& project) {
  return colocation_documents + (project.empty() ? std::string(default_project) : project);
}

// Returns none if only newer versions understand the document.
std::optional<StoredGroups> read_groups(const ClusterState& state, const std::string& project) {
  const DocumentRecord* document = state.documents().get(document_of_groups(project));
  if (document == nullptr) return StoredGroups();
  auto record = parse_colocation_record(document->value.view());
  if (!record || !record->newer.empty()) return std::nullopt;
  return StoredGroups{.record = *std::move(record), .revision = document->revision};
}

// The scheduler asks for every mount, and few have an entry, so it rarely parses the document.
std::optional<StoredGroups> groups_naming(const ClusterState& state, const std::string& volume) {
  const std::string project(project_of_name(volume));
  const DocumentRecord* document = state.documents().get(document_of_groups(project));
  if (document == nullptr || document->value.view().find(volume) == ByteView::npos)
    return std::nullopt;
  return read_groups(state, project);
}

SetDocument store_groups(const std::string& project, const ColocationRecord& record,
                         std::uint64_t revision) {
  return {.name = document_of_groups(project),
          .value = Bytes(to_json(record)),
          .replaces = revision,
          .jobs = {},
          .at = {}};
}

// Returns an empty id if there is no entry, or its agent is gone.
AgentId recorded_agent(const ClusterState& state, const std::map<std::string, std::string>& agents,
                       const std::string& key) {
  const auto found = agents.find(key);
  if (found == agents.end()) return {};
  const AgentRecord* agent = state.find(AgentId(found->second));
  if (agent != nullptr && agent->state == AgentRecord::State::gone) return {};
  return AgentId(found->second);
}

std::set<std::string> groups_in_use(const ClusterState& state, const std::string& project) {
  std::set<std::string> used;
  for (const auto& [id, job] : state.jobs()) {
    for (const StageSpec& stage : job.spec.stages) {
      if (!is_terminal(job.state) && stage.settings.project == project)
        used.insert(stage.settings.colocate);
    }
  }
  return used;
}

// Returns the agent of the group "temporary.NAME.on.AGENT", unless that is unknown or gone.
AgentId initial_agent(const ClusterState& state, const std::string& group) {
  const std::string mark = ".on.";
  const std::size_t at = group.find(mark);
  if (!group.starts_with(temporary_group_prefix) || at == group.npos) return {};
  const AgentRecord* agent = state.find(AgentId(group.substr(at + mark.size())));
  return agent == nullptr || agent->state == AgentRecord::State::gone ? AgentId() : agent->id;
}

// A writable layer has an entry only after an evacuation.
AgentId agent_of_volume(const ClusterState& state, const ColocationRecord& record,
                        const VolumeMount& volume) {
  if (is_on_agent_disk(volume)) return recorded_agent(state, record.volumes, volume.source);
  const auto moved = record.followed.find(volume.source);
  if (!is_root_volume(volume) || moved == record.followed.end()) return {};
  return recorded_agent(state, {{volume.source, moved->second.agent}}, volume.source);
}

}  // namespace

std::optional<GroupHome> find_group_home(const ClusterState& state, const TaskSettings& settings) {
  if (settings.colocate.empty()) return std::nullopt;
  const auto stored = read_groups(state, settings.project);
  if (!stored)
    return GroupHome{
        .problem =
            "a newer version of the masters has stored its co-location group; upgrade all masters"};
  AgentId home;
  std::string reason;  // The volume that is there.
  for (const VolumeMount& volume : settings.volumes) {
    const AgentId agent = agent_of_volume(state, stored->record, volume);
    if (agent.empty()) continue;
    if (!home.empty() && home != agent) {
      return GroupHome{.problem = "its volume " + reason + " is on agent " + home.value() +
                                  ", but " + volume.source + " is on agent " + agent.value() +
                                  "; restore a backup of one into a volume with a new name"};
    }
    home = agent;
    reason = volume.source;
  }
  if (home.empty()) home = recorded_agent(state, stored->record.groups, settings.colocate);
  if (home.empty()) home = initial_agent(state, settings.colocate);
  if (home.empty()) return std::nullopt;
  return GroupHome{.agent = std::move(home)};
}

std::optional<SetDocument> record_group_home(const ClusterState& state,
                                             const TaskSettings& settings, const AgentId& agent) {
  if (settings.colocate.empty()) return std::nullopt;
  const auto stored = read_groups(state, settings.project);
  if (!stored) return std::nullopt;
  // Entries are never overwritten, so that members on different agents cannot take turns for ever.
  ColocationRecord next = stored->record;
  const auto add = [&](std::map<std::string, std::string>& agents, const std::string& key) {
    if (recorded_agent(state, agents, key).empty()) agents[key] = agent.value();
  };
  add(next.groups, settings.colocate);
  for (const VolumeMount& volume : settings.volumes) {
    if (is_on_agent_disk(volume)) add(next.volumes, volume.source);
  }
  if (next == stored->record) return std::nullopt;
  if (settings.colocate.starts_with(temporary_group_prefix)) {
    const std::set<std::string> used = groups_in_use(state, settings.project);
    std::erase_if(next.groups, [&](const auto& group) {
      return group.first.starts_with(temporary_group_prefix) && !used.contains(group.first);
    });
  }
  return store_groups(settings.project, next, stored->revision);
}

bool is_on_agent_disk(const VolumeMount& volume) {
  return volume.kind == VolumeKind::persistent && !is_external(volume) && !is_root_volume(volume);
}

AgentId find_volume_agent(const ClusterState& state, const std::string& volume) {
  const auto stored = groups_naming(state, volume);
  return stored ? recorded_agent(state, stored->record.volumes, volume) : AgentId();
}

AgentId find_main_volume_agent(const ClusterState& state, const std::string& project) {
  const auto stored = read_groups(state, project);
  if (!stored || stored->record.volumes.empty()) return {};
  std::map<std::string, std::size_t> counts;
  for (const auto& [volume, agent] : stored->record.volumes) ++counts[agent];
  return AgentId(
      std::ranges::max_element(counts, {}, [](const auto& one) { return one.second; })->first);
}

std::optional<SetDocument> record_volume_agents(const ClusterState& state,
                                                const std::string& project,
                                                const std::map<std::string, AgentId>& volumes) {
  if (volumes.empty()) return std::nullopt;
  const auto stored = read_groups(state, project);
  if (!stored) return std::nullopt;
  ColocationRecord next = stored->record;
  for (const auto& [volume, agent] : volumes) next.volumes[volume] = agent.value();
  if (next == stored->record) return std::nullopt;
  return store_groups(project, next, stored->revision);
}

std::optional<SetDocument> forget_group_volume(const ClusterState& state, const std::string& volume,
                                               const std::string& agent) {
  const std::string project(project_of_name(volume));
  auto stored = read_groups(state, project);
  if (!stored) return std::nullopt;
  ColocationRecord& next = stored->record;
  const auto is_there = [&](const auto& entry) { return entry.second == agent; };
  const auto found = next.volumes.find(volume);
  const bool was_followed = std::erase_if(next.followed, [&](const auto& entry) {
                              return entry.first == volume && entry.second.agent == agent;
                            }) > 0;
  if (found == next.volumes.end() || !is_there(*found)) {
    if (!was_followed) return std::nullopt;
    return store_groups(project, next, stored->revision);
  }
  next.volumes.erase(found);
  if (std::ranges::none_of(next.volumes, is_there)) {
    const std::set<std::string> used = groups_in_use(state, project);
    std::erase_if(next.groups, [&](const auto& group) {
      return is_there(group) && !used.contains(group.first);
    });
  }
  return store_groups(project, next, stored->revision);
}

std::map<std::string, ColocationRecord> colocations_on(const ClusterState& state,
                                                       const AgentId& agent) {
  const std::string prefix = colocation_documents;
  const auto is_elsewhere = [&](const auto& entry) { return entry.second != agent.value(); };
  std::map<std::string, ColocationRecord> found;
  for (auto at = state.documents().lower_bound(prefix);
       at != state.documents().end() && at->first.starts_with(prefix); ++at) {
    const std::string project = at->first.substr(prefix.size());
    auto stored = read_groups(state, project);
    if (!stored) continue;
    ColocationRecord& record = stored->record;
    std::erase_if(record.groups, is_elsewhere);
    std::erase_if(record.volumes, is_elsewhere);
    std::erase_if(record.followed,
                  [&](const auto& one) { return one.second.agent != agent.value(); });
    if (record != ColocationRecord()) found[project] = std::move(record);
  }
  return found;
}

std::optional<FollowedVolume> find_followed(const ClusterState& state, const std::string& volume) {
  const auto stored = groups_naming(state, volume);
  if (!stored || !stored->record.followed.contains(volume)) return std::nullopt;
  return stored->record.followed.at(volume);
}

std::optional<SetDocument> follow_volumes(const ClusterState& state,
                                          const std::map<std::string, FollowedVolume>& volumes) {
  std::set<std::string> projects;
  for (const auto& [name, place] : volumes) projects.emplace(project_of_name(name));
  for (const std::string& project : projects) {
    const auto stored = read_groups(state, project);
    if (!stored) continue;
    ColocationRecord next = stored->record;
    std::erase_if(next.followed, [&](const auto& one) {
      const AgentRecord* agent = state.find(AgentId(one.second.agent));
      return agent == nullptr || agent->state == AgentRecord::State::gone;
    });
    for (const auto& one : volumes) {
      if (project_of_name(one.first) == project) next.followed.insert(one);
    }
    if (next != stored->record) return store_groups(project, next, stored->revision);
  }
  return std::nullopt;
}

std::optional<SetDocument> relocate_groups(const ClusterState& state, const AgentId& from,
                                           const VolumeSet& set) {
  for (const auto& [project, there] : colocations_on(state, from)) {
    const auto stored = read_groups(state, project);
    if (!stored) continue;
    ColocationRecord next = stored->record;
    for (const std::string& volume : set.volumes) {
      if (there.volumes.contains(volume)) next.volumes[volume] = set.to;
      if (there.followed.contains(volume)) next.followed[volume].agent = set.to;
    }
    for (const auto& [group, agent] : there.groups) {
      if (std::ranges::count(set.groups, qualified_name(project, group)) > 0)
        next.groups[group] = set.to;
    }
    std::erase_if(next.groups, [](const auto& one) { return one.second.empty(); });
    if (next != stored->record) return store_groups(project, next, stored->revision);
  }
  return std::nullopt;
}

}  // namespace cluster::jobs
