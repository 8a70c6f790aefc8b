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

std::string_view key_of_groups(std::string_view project) {
  return project.empty() ? default_project : project;
}

// Returns null if only newer versions understand the document.
const ColocationRecord* read_groups(const ClusterState& state, std::string_view project) {
  const auto stored = documents::colocations.find(state, key_of_groups(project));
  return stored.is_foreign() ? nullptr : &stored.or_empty();
}

std::optional<SetDocument> update_groups(const ClusterState& state, std::string_view project,
                                         const auto& change) {
  return documents::colocations.update(state, key_of_groups(project), change);
}

std::string group_term(const std::string& project, const std::string& group) {
  return project + '/' + group;
}

IndexTerms group_terms(const JobRecord& job) {
  IndexTerms terms;
  for (const StageSpec& stage : job.spec.stages) {
    if (!is_terminal(job.state) && !stage.settings.colocate.empty())
      terms.push_back(group_term(stage.settings.project, stage.settings.colocate));
  }
  return terms;
}
constexpr TableIndex<JobRecord> jobs_by_group{"jobs by co-location group", group_terms};

// Returns an empty id if there is no entry, or its agent is gone.
AgentId recorded_agent(const ClusterState& state, const std::map<std::string, std::string>& agents,
                       const std::string& key) {
  const auto found = agents.find(key);
  if (found == agents.end()) return {};
  const AgentRecord* agent = state.find(AgentId(found->second));
  if (agent != nullptr && agent->state == AgentRecord::State::gone) return {};
  return AgentId(found->second);
}

bool is_group_in_use(const ClusterState& state, const std::string& project,
                     const std::string& group) {
  return state.jobs().terms(jobs_by_group).contains(group_term(project, group));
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
  const ColocationRecord* stored = read_groups(state, settings.project);
  if (!stored)
    return GroupHome{
        .problem =
            "a newer version of the masters has stored its co-location group; upgrade all masters"};
  AgentId home;
  std::string reason;  // The volume that is there.
  for (const VolumeMount& volume : settings.volumes) {
    const AgentId agent = agent_of_volume(state, *stored, volume);
    if (agent.empty()) continue;
    if (!home.empty() && home != agent) {
      return GroupHome{.problem = "its volume " + reason + " is on agent " + home.value() +
                                  ", but " + volume.source + " is on agent " + agent.value() +
                                  "; restore a backup of one into a volume with a new name"};
    }
    home = agent;
    reason = volume.source;
  }
  if (home.empty()) home = recorded_agent(state, stored->groups, settings.colocate);
  if (home.empty()) home = initial_agent(state, settings.colocate);
  if (home.empty()) return std::nullopt;
  return GroupHome{.agent = std::move(home)};
}

bool has_groups(const ClusterState& state) { return !state.jobs().terms(jobs_by_group).empty(); }

std::vector<const JobRecord*> jobs_in_group(const ClusterState& state, const std::string& project,
                                            const std::string& group) {
  return state.jobs().lookup(jobs_by_group, group_term(project, group));
}

bool lacks_group_home(const ClusterState& state, const TaskSettings& settings) {
  if (settings.colocate.empty()) return false;
  const ColocationRecord* stored = read_groups(state, settings.project);
  if (!stored) return false;
  return recorded_agent(state, stored->groups, settings.colocate).empty() ||
         std::ranges::any_of(settings.volumes, [&](const VolumeMount& volume) {
           return is_on_agent_disk(volume) &&
                  recorded_agent(state, stored->volumes, volume.source).empty();
         });
}

std::optional<SetDocument> record_group_home(const ClusterState& state,
                                             const TaskSettings& settings, const AgentId& agent) {
  if (!lacks_group_home(state, settings)) return std::nullopt;
  // Entries are never overwritten, so that members on different agents cannot take turns for ever.
  const auto add = [&](std::map<std::string, std::string>& agents, const std::string& key) {
    if (recorded_agent(state, agents, key).empty()) agents[key] = agent.value();
  };
  return update_groups(state, settings.project, [&](ColocationRecord& next) {
    add(next.groups, settings.colocate);
    for (const VolumeMount& volume : settings.volumes) {
      if (is_on_agent_disk(volume)) add(next.volumes, volume.source);
    }
    if (!settings.colocate.starts_with(temporary_group_prefix)) return;
    std::erase_if(next.groups, [&](const auto& group) {
      return group.first.starts_with(temporary_group_prefix) &&
             !is_group_in_use(state, settings.project, group.first);
    });
  });
}

bool is_on_agent_disk(const VolumeMount& volume) {
  return volume.kind == VolumeKind::persistent && !is_external(volume) && !is_root_volume(volume);
}

AgentId find_volume_agent(const ClusterState& state, const std::string& volume) {
  const ColocationRecord* stored = read_groups(state, project_of_name(volume));
  return stored ? recorded_agent(state, stored->volumes, volume) : AgentId();
}

AgentId find_main_volume_agent(const ClusterState& state, const std::string& project) {
  const ColocationRecord* stored = read_groups(state, project);
  if (!stored || stored->volumes.empty()) return {};
  std::map<std::string, std::size_t> counts;
  for (const auto& [volume, agent] : stored->volumes) ++counts[agent];
  return AgentId(
      std::ranges::max_element(counts, {}, [](const auto& one) { return one.second; })->first);
}

std::optional<SetDocument> record_volume_agents(const ClusterState& state,
                                                const std::string& project,
                                                const std::map<std::string, AgentId>& volumes) {
  if (volumes.empty()) return std::nullopt;
  return update_groups(state, project, [&](ColocationRecord& next) {
    for (const auto& [volume, agent] : volumes) next.volumes[volume] = agent.value();
  });
}

std::optional<SetDocument> forget_group_volume(const ClusterState& state, const std::string& volume,
                                               const std::string& agent) {
  const std::string project(project_of_name(volume));
  const auto is_there = [&](const auto& entry) { return entry.second == agent; };
  return update_groups(state, project, [&](ColocationRecord& next) {
    std::erase_if(next.followed, [&](const auto& entry) {
      return entry.first == volume && entry.second.agent == agent;
    });
    const auto found = next.volumes.find(volume);
    if (found == next.volumes.end() || !is_there(*found)) return;
    next.volumes.erase(found);
    if (std::ranges::any_of(next.volumes, is_there)) return;
    std::erase_if(next.groups, [&](const auto& group) {
      return is_there(group) && !is_group_in_use(state, project, group.first);
    });
  });
}

std::map<std::string, ColocationRecord> colocations_on(const ClusterState& state,
                                                       const AgentId& agent) {
  const auto is_elsewhere = [&](const auto& entry) { return entry.second != agent.value(); };
  std::map<std::string, ColocationRecord> found;
  for (const auto& stored : documents::colocations.all(state)) {
    if (stored.is_foreign()) continue;
    ColocationRecord record = *stored;
    std::erase_if(record.groups, is_elsewhere);
    std::erase_if(record.volumes, is_elsewhere);
    std::erase_if(record.followed,
                  [&](const auto& one) { return one.second.agent != agent.value(); });
    if (record != ColocationRecord()) found[stored.key()] = std::move(record);
  }
  return found;
}

std::optional<FollowedVolume> find_followed(const ClusterState& state, const std::string& volume) {
  const ColocationRecord* stored = read_groups(state, project_of_name(volume));
  if (!stored || !stored->followed.contains(volume)) return std::nullopt;
  return stored->followed.at(volume);
}

std::optional<SetDocument> follow_volumes(const ClusterState& state,
                                          const std::map<std::string, FollowedVolume>& volumes) {
  std::set<std::string> projects;
  for (const auto& [name, place] : volumes) projects.emplace(project_of_name(name));
  for (const std::string& project : projects) {
    auto command = update_groups(state, project, [&](ColocationRecord& next) {
      std::erase_if(next.followed, [&](const auto& one) {
        const AgentRecord* agent = state.find(AgentId(one.second.agent));
        return agent == nullptr || agent->state == AgentRecord::State::gone;
      });
      for (const auto& one : volumes) {
        if (project_of_name(one.first) == project) next.followed.insert(one);
      }
    });
    if (command) return command;
  }
  return std::nullopt;
}

std::optional<SetDocument> relocate_groups(const ClusterState& state, const AgentId& from,
                                           const VolumeSet& set) {
  for (const auto& entry : colocations_on(state, from)) {
    const std::string& project = entry.first;
    const ColocationRecord& there = entry.second;
    auto command = update_groups(state, project, [&](ColocationRecord& next) {
      for (const std::string& volume : set.volumes) {
        if (there.volumes.contains(volume)) next.volumes[volume] = set.to;
        if (there.followed.contains(volume)) next.followed[volume].agent = set.to;
      }
      for (const auto& [group, agent] : there.groups) {
        if (std::ranges::count(set.groups, qualified_name(project, group)) > 0)
          next.groups[group] = set.to;
      }
      std::erase_if(next.groups, [](const auto& one) { return one.second.empty(); });
    });
    if (command) return command;
  }
  return std::nullopt;
}

}  // namespace cluster::jobs
