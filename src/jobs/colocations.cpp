#include "jobs/colocations.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "base/task/external_volumes.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/project_names.hpp"
#include "model/colocation.hpp"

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

// Returns an empty id if there is no entry, or its agent is gone.
AgentId recorded_agent(const ClusterState& state, const std::map<std::string, std::string>& agents,
                       const std::string& key) {
  const auto found = agents.find(key);
  if (found == agents.end()) return {};
  const AgentRecord* agent = state.find(AgentId(found->second));
  if (agent != nullptr && agent->state == AgentRecord::State::gone) return {};
  return AgentId(found->second);
}

// A writable layer is never shared, so it needs no entry.
bool is_on_agent_disk(const VolumeMount& volume) {
  return volume.kind == VolumeKind::persistent && !is_external(volume) && !is_root_volume(volume);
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
    if (!is_on_agent_disk(volume)) continue;
    const AgentId agent = recorded_agent(state, stored->record.volumes, volume.source);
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
  return SetDocument{.name = document_of_groups(settings.project),
                     .value = Bytes(to_json(next)),
                     .replaces = stored->revision,
                     .jobs = {},
                     .at = {}};
}

std::optional<SetDocument> forget_group_volume(const ClusterState& state, const std::string& volume,
                                               const std::string& agent) {
  const std::string project(project_of_name(volume));
  auto stored = read_groups(state, project);
  if (!stored) return std::nullopt;
  ColocationRecord& next = stored->record;
  const auto is_there = [&](const auto& entry) { return entry.second == agent; };
  const auto found = next.volumes.find(volume);
  if (found == next.volumes.end() || !is_there(*found)) return std::nullopt;
  next.volumes.erase(found);
  if (std::ranges::none_of(next.volumes, is_there)) {
    std::set<std::string> used;
    for (const auto& [id, job] : state.jobs()) {
      for (const StageSpec& stage : job.spec.stages) {
        if (!is_terminal(job.state) && stage.settings.project == project)
          used.insert(stage.settings.colocate);
      }
    }
    std::erase_if(next.groups, [&](const auto& group) {
      return is_there(group) && !used.contains(group.first);
    });
  }
  return SetDocument{.name = document_of_groups(project),
                     .value = Bytes(to_json(next)),
                     .replaces = stored->revision,
                     .jobs = {},
                     .at = {}};
}

}  // namespace cluster::jobs
