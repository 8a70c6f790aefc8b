#include "adapters/import/application_volumes.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "base/task/external_volumes.hpp"
#include "model/colocation.hpp"

namespace cluster::importing {
namespace {

// Only agents can read an image, but a task must be known to have data before it is placed.
void add_database_volume(const std::string& service, StageSpec& stage) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 6> directories{
      {{"postgres", "/var/lib/postgresql"},
       {"postgis", "/var/lib/postgresql"},
       {"mysql", "/var/lib/mysql"},
       {"mariadb", "/var/lib/mysql"},
       {"mongo", "/data/db"},
       {"redis", "/data"}}};
  TaskSettings& settings = stage.settings;
  std::string image = settings.image.substr(settings.image.rfind('/') + 1);
  image.resize(std::min(image.find_first_of(":@"), image.size()));
  for (const auto& [name, directory] : directories) {
    if (name != image || stage.instances != 1) continue;
    const std::string target(directory);
    std::string data = target;
    if (target.ends_with("postgresql")) {
      const auto chosen = stage.command.environment.find("PGDATA");
      data = chosen == stage.command.environment.end() ? target + "/data" : chosen->second;
    }
    // A mount below the data directory, such as a configuration file, does not keep the data.
    const bool is_mounted = std::ranges::any_of(settings.volumes, [&](const VolumeMount& one) {
      const std::string inside = one.target.ends_with('/') ? one.target : one.target + "/";
      return (data + "/").starts_with(inside) || (target + "/").starts_with(inside);
    });
    if (!is_mounted)
      settings.volumes.push_back({.kind = VolumeKind::persistent,
                                  .source = anonymous_volume(service, target),
                                  .target = target});
  }
}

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

std::string anonymous_volume(const std::string& service, const std::string& target) {
  return volume_named_after(service + ":" + target);
}

void colocate_volume_users(const std::vector<JobSpec*>& jobs) {
  for (const auto& [volume, members] : volume_groups_of(jobs)) form_group(volume, members);
}

void place_with_volumes(const std::vector<JobSpec*>& jobs) {
  for (JobSpec* job : jobs) {
    if (job->kind == JobKind::service) add_database_volume(job->name, job->stages.front());
  }
  for (const auto& [volume, members] : volume_groups_of(jobs)) {
    const bool has_rules = std::ranges::any_of(
        members, [](const TaskSettings* one) { return !one->placement.empty(); });
    form_group(has_rules ? volume : application_group, members);
  }
}

}  // namespace cluster::importing
