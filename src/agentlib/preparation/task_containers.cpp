#include "agentlib/preparation/task_containers.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>

#include "agentlib/container/ids.hpp"
#include "agentlib/preparation/volumes.hpp"
#include "agentlib/process/task_process.hpp"
#include "agentlib/templates/template_files.hpp"
#include "base/files/confined_directory.hpp"
#include "base/task/container_selection.hpp"

namespace cluster::agentlib {
namespace {

Result<void> make_sandbox_volume(const VolumeMount& volume, const std::string& sandbox) {
  const auto plain = plain_path(volume.source);
  if (!plain) return plain.error();
  if (std::error_code error; std::filesystem::is_regular_file(sandbox + "/" + *plain, error))
    return {};
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return root.error();
  const auto directory = root->open_directory(*plain);
  if (!directory) return directory.error();
  if (volume.mode.empty()) return {};
  const auto mode = static_cast<mode_t>(std::strtoul(volume.mode.c_str(), nullptr, 8));
  // After a restart, the directory may belong to a user of the task.
  if (::fchmodat(directory->get(), ".", mode, 0) == 0 || errno == EPERM || errno == EACCES)
    return {};
  return system_error("set the mode of the volume " + volume.target, errno);
}

bool is_shared_memory(const VolumeMount& volume, const TaskSettings& task) {
  if (volume.kind != VolumeKind::tmpfs) return false;
  return !volume.source.empty() ||
         (!task.containers.empty() && volume.containers.size() != 1 && !volume.read_only);
}

void erase_variable(LaunchOrder& order, const std::string& name) {
  std::erase_if(order.environment,
                [begin = name + "="](const std::string& one) { return one.starts_with(begin); });
}

// The scheduler's variables stay, and the agent's defaults return.
void drop_task_variables(ContainerView& view) {
  std::set<std::string> dropped;
  std::erase_if(view.spec.command.environment, [&](const auto& variable) {
    return !variable.first.starts_with("CLUSTER_") && dropped.insert(variable.first).second;
  });
  for (const std::string& name : dropped) erase_variable(view.order, name);
  const auto plain = make_order({}, {}, view.spec, view.order.sandbox);
  if (!plain) return;
  for (const std::string& variable : plain->environment) {
    if (dropped.contains(variable.substr(0, variable.find('='))))
      view.order.environment.push_back(variable);
  }
}

void take_container_command(const TaskContainer& container, ContainerView& view) {
  view.order = {.sandbox = view.order.sandbox,
                .arguments = container.command,
                .environment = view.order.environment,
                .secrets = view.order.secrets};
  if (container.command.empty()) view.order.arguments = {""};  // The image's command replaces it.
  view.spec.command.argv = container.command;
  view.spec.command.shell.clear();
  if (container.own_environment) drop_task_variables(view);
  for (const auto& [name, value] : container.environment) {
    view.spec.command.environment[name] = value;
    erase_variable(view.order, name);
    view.order.environment.push_back(name + "=" + value);
  }
}

void take_container_settings(const TaskContainer& container, TaskSettings& settings) {
  settings.image_entrypoint = container.image_entrypoint;
  settings.stop_signal.clear();  // It is that of the task's own command.
  if (!container.image.empty()) settings.image = container.image;
  if (!container.user.empty() || container.own_privileges) settings.user = container.user;
  settings.directory = container.directory;
  settings.containers.clear();
  if (!container.own_privileges) return;
  settings.read_only = container.read_only;
  settings.add_capabilities = container.add_capabilities;
  settings.drop_capabilities = container.drop_capabilities;
  settings.new_privileges = container.new_privileges;
  settings.seccomp = container.seccomp;
}

// `items` has one element for each of the `entries`.
template <class Item, class Entry>
std::vector<Item> selected_for(const std::string& container, const std::vector<Item>& items,
                               const std::vector<Entry>& entries) {
  std::vector<Item> selected;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (selects_container(entries[i].containers, container)) selected.push_back(items[i]);
  }
  return selected;
}

std::vector<std::string> hidden_sandbox_volumes(const TaskSettings& task, const TaskSettings& own) {
  std::set<std::string> paths;
  for (const VolumeMount& volume : task.volumes) {
    if (volume.kind != VolumeKind::sandbox || volume.containers.empty()) continue;
    const bool has_all = std::ranges::any_of(own.volumes, [&](const VolumeMount& one) {
      return one.kind == volume.kind && one.source == volume.source && !one.read_only &&
             one.sub_path.empty();
    });
    if (!has_all) paths.insert(std::string(sandbox_in_image) + "/" + volume.source);
  }
  return {paths.begin(), paths.end()};
}

}  // namespace

Result<std::vector<MountPlan>> prepare_shared_volumes(TaskSpec& task, const std::string& sandbox,
                                                      const std::string& run) {
  std::vector<MountPlan> shared;
  std::map<std::string, std::string> places;  // By the names of memory volumes.
  for (VolumeMount& volume : task.settings.volumes) {
    if (volume.kind == VolumeKind::sandbox && !(volume.mode.empty() && volume.containers.empty())) {
      if (auto made = make_sandbox_volume(volume, sandbox); !made) return made.error();
    }
    if (!is_shared_memory(volume, task.settings)) continue;
    std::string& place = places[volume.source];
    if (place.empty() || volume.source.empty()) {
      place = run + "/volumes/" + std::to_string(shared.size());
      std::error_code error;
      std::filesystem::create_directories(place, error);
      if (error) return system_error("create " + place, error.value());
      shared.push_back({.target = place, .type = "tmpfs", .options = tmpfs_options(volume, task)});
    }
    volume.source = place;
  }
  return shared;
}

ContainerView view_of(const TaskContainer* container, const TaskSpec& task,
                      const LaunchOrder& order, const std::string& run) {
  const TaskSettings& all = task.settings;
  ContainerView view{.spec = task, .order = order};
  TaskSettings& own = view.spec.settings;
  if (container != nullptr) {
    take_container_command(*container, view);
    take_container_settings(*container, own);
  }
  const std::string name = container != nullptr ? container->name : main_container;
  own.volumes = selected_for(name, all.volumes, all.volumes);
  own.secrets = selected_for(name, all.secrets, all.secrets);
  view.order.secrets = selected_for(name, order.secrets, all.secrets);
  view.templates = selected_for(name, template_mounts(run, all), all.templates);
  if (!own.image.empty()) view.hidden = hidden_sandbox_volumes(all, own);
  if (!own.volume_group.empty() && std::ranges::count(own.groups, own.volume_group) == 0)
    own.groups.push_back(own.volume_group);
  return view;
}

void settle_volume_owners(std::vector<LaunchOrder*> orders) {
  std::ranges::rotate(orders, orders.begin() + 1);
  std::set<std::string> shared;
  for (LaunchOrder* order : orders) {
    if (!order->container) continue;
    ContainerPlan& plan = *order->container;
    const bool has_one_id = plan.users.size() == 1 && plan.users.front().count == 1;
    for (auto* mounts : {&plan.mounts, &order->shared_memory}) {
      for (MountPlan& mount : *mounts) {
        if (has_one_id) mount.options = mount.options.substr(0, mount.options.find(",uid="));
        if (!mount.group) continue;
        const bool is_first = mount.source.empty() || shared.insert(mount.source).second;
        if (!is_first || !has_id(plan.groups, *mount.group)) mount.group.reset();
      }
    }
  }
}

}  // namespace cluster::agentlib
