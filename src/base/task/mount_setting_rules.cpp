// The rules for the parts, permissions and containers of mounts.
#include <algorithm>
#include <map>

#include "base/task/container_selection.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_needs.hpp"
#include "base/text/parse.hpp"

namespace cluster::rules {
namespace {

// The kernel reads a leading 0 in mount options as octal.
bool is_owner_id(std::string_view text) {
  const std::int32_t id = to_number<std::int32_t>(text).value_or(-1);
  return id >= 0 && std::to_string(id) == text;
}

std::string problem_of_sub_path(const std::string& place, const VolumeMount& volume) {
  if (volume.sub_path.empty()) return {};
  if (volume.sub_path.starts_with('/') || has_step_up(volume.sub_path))
    return place + " is " + quoted_setting(volume.sub_path) + "; write a path within the volume";
  if (volume.kind == VolumeKind::host) return place + " is not for \"host\"; add it to `source`";
  if (is_root_volume(volume)) return place + " is not for a volume at /; leave it out";
  if (volume.kind == VolumeKind::tmpfs && volume.source.empty())
    return place + " is set, but the tmpfs has no name in `source`; leave it out";
  return {};
}

std::string problem_of_new_volume(const std::string& place, const VolumeMount& volume) {
  const std::string& files = volume.initial_files;
  if (files.empty() && !volume.must_exist) return {};
  const std::string key = place + (files.empty() ? ".must_exist" : ".initial_files");
  if (volume.kind != VolumeKind::persistent || !volume.csi.driver.empty() || is_root_volume(volume))
    return key + " is only used with the kind \"persistent\", without csi, and not at /";
  if (!files.empty() && volume.must_exist) return key + " has no effect with must_exist";
  if (files.starts_with('/') || has_step_up(files))
    return key + " is " + quoted_setting(files) + "; write a path below the task's sandbox";
  return {};
}

std::string problem_of_mount_options(const std::string& place, const VolumeMount& volume,
                                     bool has_image) {
  const bool is_memory = volume.kind == VolumeKind::tmpfs;
  if (!volume.mode.empty() && !is_memory && volume.kind != VolumeKind::sandbox)
    return place + R"(.mode is only used with the kinds "tmpfs" and "sandbox")";
  if (!consists_of(volume.mode, "01234567") ||
      volume.mode.size() > (volume.mode.starts_with('0') ? 5U : 4U))
    return place + ".mode is " + quoted_setting(volume.mode) + "; write it in octal: \"1777\"";
  if (volume.no_exec && !is_memory) return place + ".no_exec is only used with the kind \"tmpfs\"";
  if (!volume.owner.empty()) {
    if (!is_memory) return place + ".owner is only used with the kind \"tmpfs\"";
    const std::size_t colon = volume.owner.find(':');
    if (!is_owner_id(volume.owner.substr(0, colon)) ||
        (colon != std::string::npos && !is_owner_id(volume.owner.substr(colon + 1))))
      return place + ".owner is " + quoted_setting(volume.owner) + R"(; write "70" or "70:70")";
  }
  if (!has_image && (!volume.sub_path.empty() || !volume.containers.empty())) {
    return place + (volume.sub_path.empty() ? ".containers" : ".sub_path") +
           " is set without an image; name one or leave it out";
  }
  if (std::string problem = problem_of_new_volume(place, volume); !problem.empty()) return problem;
  return problem_of_sub_path(place + ".sub_path", volume);
}

template <class Entry>
std::string problem_of_selections(const std::string& key, const std::vector<Entry>& entries,
                                  const TaskSettings& task) {
  return problem_of_items(key, entries, [&](const std::string& place, const Entry& entry) {
    for (const std::string& name : entry.containers) {
      if (name == main_container ||
          std::ranges::count(task.containers, name, &TaskContainer::name) > 0)
        continue;
      return place + ".containers has " + quoted_setting(name) +
             "; write names of the task's containers, or \".\" for its own command";
    }
    return std::string();
  });
}

}  // namespace

bool ContainerPlaces::take(const std::string& place, const std::vector<std::string>& containers) {
  const auto [users, is_new] = users_.try_emplace(place, containers);
  if (is_new) return true;
  if (selections_overlap(users->second, containers)) return false;
  users->second.insert(users->second.end(), containers.begin(), containers.end());
  return true;
}

std::string problem_of_mounts(const TaskSettings& settings) {
  if (!settings.volume_group.empty()) {
    if (!is_owner_id(settings.volume_group))
      return "volume_group is " + quoted_setting(settings.volume_group) + "; write a group's id";
    if (settings.image.empty())
      return "volume_group is set without an image; name one or leave it out";
  }
  std::string problem = problem_of_items(
      "volumes", settings.volumes, [&](const std::string& place, const VolumeMount& volume) {
        return problem_of_mount_options(place, volume, !settings.image.empty());
      });
  if (problem.empty()) problem = problem_of_selections("volumes", settings.volumes, settings);
  if (problem.empty()) problem = problem_of_selections("secrets", settings.secrets, settings);
  if (problem.empty()) problem = problem_of_selections("templates", settings.templates, settings);
  return problem;
}

}  // namespace cluster::rules
