#include "adapters/import/application_volumes.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "api/model/colocation.hpp"
#include "base/task/external_volumes.hpp"

namespace cluster::importing {
namespace {

void mount_parents_first(std::vector<VolumeMount>& mounts) {
  for (auto at = mounts.begin(); at != mounts.end(); ++at) {
    const std::string inside = at->target.ends_with('/') ? at->target : at->target + "/";
    const auto child = std::find_if(
        mounts.begin(), at, [&](const VolumeMount& one) { return one.target.starts_with(inside); });
    std::rotate(child, at, at + 1);
  }
}

// Returns the stages that are connected by volumes, by the first name of these volumes.
std::map<std::string, std::vector<TaskSettings*>> volume_groups_of(
    const std::vector<JobSpec*>& jobs) {
  std::map<std::string, std::string> parents;  // A union-find forest of volumes.
  const auto root_of = [&](std::string volume) {
    while (parents.contains(volume)) volume = parents.at(volume);
    return volume;
  };
  std::vector<std::pair<TaskSettings*, std::string>> users;
  for (JobSpec* job : jobs) {
    for (StageSpec& stage : job->stages) {
      mount_parents_first(stage.settings.volumes);
      std::set<std::string> roots;
      for (const VolumeMount& mount : stage.settings.volumes) {
        if (mount.kind == VolumeKind::persistent && !is_external(mount))
          roots.insert(root_of(mount.source));
      }
      if (roots.empty() || stage.settings.ordered) continue;
      const std::string first = roots.extract(roots.begin()).value();
      for (const std::string& root : roots) parents[root] = first;
      users.emplace_back(&stage.settings, first);
    }
  }
  std::map<std::string, std::vector<TaskSettings*>> groups;
  for (const auto& [settings, volume] : users) groups[root_of(volume)].push_back(settings);
  return groups;
}

// The first task of a group chooses the agent, so it needs the rules of all about machines.
void form_group(const std::string& name, const std::vector<TaskSettings*>& members) {
  std::vector<PlacementRule> common;
  for (const TaskSettings* member : members) {
    for (const PlacementRule& rule : member->placement) {
      const bool selects_agents =
          rule.rule <= PlacementOperator::unlike && rule.attribute != "suspended";
      if (selects_agents && std::ranges::count(common, rule) == 0) common.push_back(rule);
    }
  }
  for (TaskSettings* member : members) {
    // Instances that must run on different machines have a volume on each.
    if (std::ranges::count(member->placement, PlacementRule{.rule = PlacementOperator::unique}) > 0)
      continue;
    join_colocation_group(*member, name);
    for (const PlacementRule& rule : common) {
      if (std::ranges::count(member->placement, rule) == 0) member->placement.push_back(rule);
    }
  }
}

}  // namespace

void colocate_volume_users(const std::vector<JobSpec*>& jobs) {
  for (const auto& [volume, members] : volume_groups_of(jobs)) form_group(volume, members);
}

void place_with_volumes(const std::vector<JobSpec*>& jobs) {
  for (const auto& [volume, members] : volume_groups_of(jobs)) {
    const bool has_rules = std::ranges::any_of(
        members, [](const TaskSettings* one) { return !one->placement.empty(); });
    form_group(has_rules ? volume : application_group, members);
  }
}

}  // namespace cluster::importing
