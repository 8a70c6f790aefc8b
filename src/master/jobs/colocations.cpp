#include "master/jobs/colocations.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "api/model/colocation.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/project_names.hpp"
#include "master/jobs/colocation_pages.hpp"

namespace cluster::jobs {
namespace {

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

bool is_gone_agent(const ClusterState& state, const std::string& id) {
  const AgentRecord* agent = state.find(AgentId(id));
  return agent != nullptr && agent->state == AgentRecord::State::gone;
}

// Returns an empty id if there is no entry, or its agent is gone.
AgentId recorded_agent(const ClusterState& state, const ColocationPages& pages,
                       ColocationEntry kind, const std::string& name) {
  const ColocationPage page = pages.find(kind, name);
  if (!page) return {};
  const auto& agents = kind == ColocationEntry::group ? page->groups : page->volumes;
  const std::string& agent =
      kind == ColocationEntry::followed ? page->followed.at(name).agent : agents.at(name);
  return is_gone_agent(state, agent) ? AgentId() : AgentId(agent);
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
AgentId agent_of_volume(const ClusterState& state, const ColocationPages& pages,
                        const VolumeMount& volume) {
  if (is_on_agent_disk(volume))
    return recorded_agent(state, pages, ColocationEntry::volume, volume.source);
  if (!is_root_volume(volume)) return {};
  return recorded_agent(state, pages, ColocationEntry::followed, volume.source);
}

ColocationPages::Change without_ended_groups(const ClusterState& state,
                                             const std::string& project) {
  return [&state, project](ColocationRecord& page) {
    std::erase_if(page.groups, [&](const auto& group) {
      return group.first.starts_with(temporary_group_prefix) &&
             !is_group_in_use(state, project, group.first);
    });
  };
}

using EntryNames = std::set<std::pair<ColocationEntry, std::string>>;

EntryNames missing_entries(const ClusterState& state, const TaskSettings& settings) {
  if (settings.colocate.empty()) return {};
  const ColocationPages pages(state, settings.project);
  if (pages.is_foreign()) return {};
  EntryNames names{{ColocationEntry::group, settings.colocate}};
  for (const VolumeMount& volume : settings.volumes) {
    if (is_on_agent_disk(volume)) names.emplace(ColocationEntry::volume, volume.source);
  }
  std::erase_if(names, [&](const auto& one) {
    return !recorded_agent(state, pages, one.first, one.second).empty();
  });
  return names;
}

// Returns the next command that lets `add` store these entries together. Outdated entries of these
// names are first removed from closed pages.
std::optional<SetDocument> store_entries(const ClusterState& state, const std::string& project,
                                         const EntryNames& names,
                                         const ColocationPages::Change& add) {
  if (names.empty()) return std::nullopt;
  const ColocationPages pages(state, project);
  const auto remove = [&](ColocationRecord& next) {
    for (const auto& [kind, name] : names) {
      if (kind == ColocationEntry::group) next.groups.erase(name);
      if (kind == ColocationEntry::volume) next.volumes.erase(name);
      if (kind == ColocationEntry::followed) next.followed.erase(name);
    }
  };
  for (const auto& [kind, name] : names) {
    if (const ColocationPage page = pages.find(kind, name); page && page.key() != pages.open_key())
      return documents::colocations.update(state, page.key(), remove);
  }
  return pages.add(add, without_ended_groups(state, project));
}

}  // namespace

std::optional<GroupHome> find_group_home(const ClusterState& state, const TaskSettings& settings) {
  if (settings.colocate.empty()) return std::nullopt;
  const ColocationPages pages(state, settings.project);
  if (pages.is_foreign())
    return GroupHome{.problem =
                         reasons::upgrade_needed.of("a newer version of the masters has stored its "
                                                    "co-location group; upgrade all masters")};
  AgentId home;
  std::string reason;  // The volume that is there.
  for (const VolumeMount& volume : settings.volumes) {
    const AgentId agent = agent_of_volume(state, pages, volume);
    if (agent.empty()) continue;
    if (!home.empty() && home != agent) {
      return GroupHome{.problem = reasons::volumes_scattered.of(
                           "its volume " + reason + " is on agent " + home.value() + ", but " +
                           volume.source + " is on agent " + agent.value() +
                           "; restore a backup of one into a volume with a new name")};
    }
    home = agent;
    reason = volume.source;
  }
  if (home.empty()) home = recorded_agent(state, pages, ColocationEntry::group, settings.colocate);
  if (home.empty()) home = initial_agent(state, settings.colocate);
  if (home.empty()) return std::nullopt;
  return GroupHome{.agent = std::move(home)};
}

bool has_groups(const ClusterState& state) { return !state.jobs().terms(jobs_by_group).empty(); }

std::vector<const JobRecord*> jobs_in_group(const ClusterState& state, const std::string& project,
                                            const std::string& group) {
  return state.jobs().lookup(jobs_by_group, group_term(project, group));
}

std::vector<const JobRecord*> jobs_in_page(const ClusterState& state, const std::string& document) {
  std::vector<const JobRecord*> jobs;
  const ColocationPage page = documents::colocations.read(state.documents().get(document));
  if (!page) return jobs;
  std::string project = project_of_page(page.key());
  if (project == default_project) project.clear();
  for (const auto& [group, agent] : page->groups)
    std::ranges::copy(jobs_in_group(state, project, group), std::back_inserter(jobs));
  return jobs;
}

bool lacks_group_home(const ClusterState& state, const TaskSettings& settings) {
  return !missing_entries(state, settings).empty();
}

std::optional<SetDocument> record_group_home(const ClusterState& state,
                                             const TaskSettings& settings, const AgentId& agent) {
  // Entries are never overwritten, so that members on different agents cannot take turns for ever.
  const EntryNames names = missing_entries(state, settings);
  return store_entries(state, settings.project, names, [&](ColocationRecord& next) {
    for (const auto& [kind, name] : names)
      (kind == ColocationEntry::group ? next.groups : next.volumes)[name] = agent.value();
    if (settings.colocate.starts_with(temporary_group_prefix))
      without_ended_groups(state, settings.project)(next);
  });
}

bool is_on_agent_disk(const VolumeMount& volume) {
  return volume.kind == VolumeKind::persistent && !is_external(volume) && !is_root_volume(volume);
}

AgentId find_volume_agent(const ClusterState& state, const std::string& volume) {
  return recorded_agent(state, {state, project_of_name(volume)}, ColocationEntry::volume, volume);
}

AgentId find_main_volume_agent(const ClusterState& state, const std::string& project) {
  constexpr std::size_t sampled_pages = 16;
  std::map<std::string, std::size_t> counts;
  for (const ColocationPage& page : ColocationPages(state, project).with_volumes(sampled_pages)) {
    for (const auto& [volume, agent] : page->volumes) ++counts[agent];
  }
  if (counts.empty()) return {};
  return AgentId(
      std::ranges::max_element(counts, {}, [](const auto& one) { return one.second; })->first);
}

std::optional<SetDocument> record_volume_agents(const ClusterState& state,
                                                const std::string& project,
                                                const std::map<std::string, AgentId>& volumes) {
  EntryNames names;
  for (const auto& [volume, agent] : volumes) {
    if (recorded_agent(state, {state, project}, ColocationEntry::volume, volume) != agent)
      names.emplace(ColocationEntry::volume, volume);
  }
  return store_entries(state, project, names, [&](ColocationRecord& next) {
    for (const auto& [kind, volume] : names) next.volumes[volume] = volumes.at(volume).value();
  });
}

std::vector<SetDocument> forget_group_volume(const ClusterState& state, const std::string& volume,
                                             const std::string& agent) {
  const std::string project(project_of_name(volume));
  std::vector<ColocationPage> pages = pages_naming(state, AgentId(agent));
  std::erase_if(pages, [&](const ColocationPage& page) {
    return !is_in_project(project_of_page(page.key()), volume);
  });
  std::ranges::stable_sort(
      pages, {}, [&](const ColocationPage& page) { return page->volumes.contains(volume); });
  std::vector<std::string> there;
  for (const ColocationPage& page : pages) {
    for (const auto& [name, home] : page->volumes) {
      if (home == agent) there.push_back(name);
    }
  }
  const auto forget = [&](ColocationRecord& next) {
    std::erase_if(next.followed, [&](const auto& one) {
      return one.first == volume && one.second.agent == agent;
    });
    std::erase_if(next.volumes,
                  [&](const auto& one) { return one.first == volume && one.second == agent; });
    if (there != std::vector{volume}) return;
    std::erase_if(next.groups, [&](const auto& one) {
      return one.second == agent && !is_group_in_use(state, project, one.first);
    });
  };
  std::vector<SetDocument> commands;
  for (const ColocationPage& page : pages) {
    if (auto command = documents::colocations.update(state, page.key(), forget))
      commands.push_back(*std::move(command));
  }
  return commands;
}

std::map<std::string, ColocationRecord> colocations_on(const ClusterState& state,
                                                       const AgentId& agent) {
  const auto is_there = [&](const auto& entry) { return entry.second == agent.value(); };
  std::map<std::string, ColocationRecord> found;
  for (const ColocationPage& page : pages_naming(state, agent)) {
    ColocationRecord& there = found[project_of_page(page.key())];
    std::ranges::copy_if(page->groups, std::inserter(there.groups, there.groups.end()), is_there);
    std::ranges::copy_if(page->volumes, std::inserter(there.volumes, there.volumes.end()),
                         is_there);
    for (const auto& one : page->followed) {
      if (one.second.agent == agent.value()) there.followed.insert(one);
    }
  }
  return found;
}

std::optional<FollowedVolume> find_followed(const ClusterState& state, const std::string& volume) {
  const ColocationPage page =
      ColocationPages(state, project_of_name(volume)).find(ColocationEntry::followed, volume);
  return page ? std::optional(page->followed.at(volume)) : std::nullopt;
}

std::optional<SetDocument> record_followed(const ClusterState& state, const std::string& project,
                                           const std::map<std::string, FollowedVolume>& volumes) {
  EntryNames names;
  for (const auto& [name, place] : volumes) {
    if (find_followed(state, name) != place) names.emplace(ColocationEntry::followed, name);
  }
  return store_entries(state, project, names, [&](ColocationRecord& next) {
    for (const auto& [kind, name] : names) next.followed[name] = volumes.at(name);
  });
}

std::optional<SetDocument> follow_volumes(const ClusterState& state,
                                          const std::map<std::string, FollowedVolume>& volumes) {
  const auto is_outdated = [&](const FollowedVolume& place) {
    return state.find(AgentId(place.agent)) == nullptr || is_gone_agent(state, place.agent);
  };
  std::map<std::string, EntryNames> missing;  // By project.
  for (const auto& [name, place] : volumes) {
    if (const auto known = find_followed(state, name);
        !known || (is_outdated(*known) && *known != place))
      missing[std::string(project_of_name(name))].emplace(ColocationEntry::followed, name);
  }
  for (const auto& one : missing) {
    auto command = store_entries(state, one.first, one.second, [&](ColocationRecord& next) {
      std::erase_if(next.followed, [&](const auto& entry) { return is_outdated(entry.second); });
      for (const auto& [kind, name] : one.second) next.followed[name] = volumes.at(name);
    });
    if (command) return command;
  }
  return std::nullopt;
}

std::optional<SetDocument> relocate_groups(const ClusterState& state, const AgentId& from,
                                           const VolumeSet& set) {
  for (const ColocationPage& page : pages_naming(state, from)) {
    const std::string project = project_of_page(page.key());
    auto command = documents::colocations.update(state, page.key(), [&](ColocationRecord& next) {
      const auto relocate = [&](std::string& agent, const auto& names, const std::string& name) {
        if (agent == from.value() && std::ranges::count(names, name) > 0) agent = set.to;
      };
      for (auto& [name, agent] : next.volumes) relocate(agent, set.volumes, name);
      for (auto& [name, place] : next.followed) relocate(place.agent, set.volumes, name);
      for (auto& [name, agent] : next.groups)
        relocate(agent, set.groups, qualified_name(project, name));
      std::erase_if(next.groups, [](const auto& one) { return one.second.empty(); });
    });
    if (command) return command;
  }
  return std::nullopt;
}

}  // namespace cluster::jobs
