#include "base/task/task_needs.hpp"

#include <algorithm>
#include <set>
#include <type_traits>

#include "base/task/device_setting.hpp"
#include "base/task/docker_socket.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/process_model.hpp"
#include "base/task/secret_placeholder.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/task/task_settings_json.hpp"

namespace cluster {
namespace {

// Secrets as files need mounts, and those as variables do not.
constexpr const char* need_of_secret_files = "secrets.file";
// An agent may support the settings around these without them.
constexpr const char* need_of_entrypoints = "containers.image_entrypoint";
constexpr const char* need_of_ignored_exits = "containers.ignore_exit";
constexpr const char* need_of_kept_archives = "downloads.keep_archive";
constexpr const char* need_of_shared_volumes = "volumes.shared";
constexpr const char* need_of_volume_sizes = "volumes.size_max";
constexpr const char* need_of_start_intervals = "checks.start_interval";
constexpr const char* need_of_secret_modes = "secrets.mode";
constexpr const char* need_of_open_input = "standard_input.open";
constexpr const char* need_of_root_volumes = "volumes.root";
constexpr const char* need_of_patterns = "outputs.patterns";
constexpr const char* need_of_names = "network.names";
constexpr const char* need_of_host_ports = "network.host_port";
constexpr const char* need_of_service_ports = "network.service_port";
constexpr const char* need_of_near_instances = "network.near";

// Returns the need of a setting that has another name than the setting. Empty: the need depends on
// the value.
std::string_view need_of_setting(std::string_view setting) {
  if (setting == "image_entrypoint") return "image";
  if (setting == "hostname") return "isolate.uts";
  if (setting.ends_with("_capabilities")) return "capabilities";
  if (setting == "isolate" || setting == "network") return "";
  return setting;
}

// Every agent that runs images can give a task these inside its image, which has its own user
// namespace.
bool comes_with_image(std::string_view need) {
  return need == "user" || need == "groups" || need == "capabilities" || need == "new_privileges";
}

template <HasWords T>
std::string need_of_value(std::string_view setting, T value) {
  return std::string(setting) + "." + std::string(word_of(value));
}

const std::vector<ShapeMember>& all_settings() { return shape_of<TaskSettings>().members; }

bool is_setting(std::string_view name) {
  return std::ranges::find(all_settings(), name, &ShapeMember::key) != all_settings().end();
}

// True if an entry of the list has a value for the member.
template <auto list, auto member>
bool is_set_in_any(const TaskSettings& settings) {
  return std::ranges::any_of(settings.*list, [](const auto& entry) {
    return entry.*member != std::remove_cvref_t<decltype(entry.*member)>();
  });
}

bool renames_devices(const TaskSettings& settings) {
  return std::ranges::any_of(settings.devices,
                             [](const std::string& text) { return text.find(":/") != text.npos; });
}

bool restricts_devices(const TaskSettings& settings) {
  return has_images(settings) && std::ranges::any_of(settings.devices, [](const auto& text) {
           const auto device = parse_device_setting(text);
           return device && !(device->may_read && device->may_write);
         });
}

bool has_address_lists(const TaskSettings& settings) {
  return std::ranges::any_of(settings.network.hosts, [](const auto& host) {
    return host.second.find(',') != std::string::npos;
  });
}

// A key inside a setting that an agent may support without this key.
struct InnerNeed {
  const char* name;
  bool (*applies)(const TaskSettings&);
};

constexpr InnerNeed inner_needs[] = {
    {"containers.own_environment",
     is_set_in_any<&TaskSettings::containers, &TaskContainer::own_environment>},
    {"containers.own_privileges",
     is_set_in_any<&TaskSettings::containers, &TaskContainer::own_privileges>},
    {"containers.run_min", is_set_in_any<&TaskSettings::containers, &TaskContainer::run_min>},
    {"containers.time_max", is_set_in_any<&TaskSettings::containers, &TaskContainer::time_max>},
    {"restart.run_min",
     [](const TaskSettings& settings) { return settings.restart.run_min != Duration(); }},
    {"network.links", [](const TaskSettings& settings) { return !settings.network.links.empty(); }},
    {"network.mac_address",
     [](const TaskSettings& settings) { return !settings.network.mac_address.empty(); }},
    {"devices.access", restricts_devices},
    {"devices.target", renames_devices},
    {"network.address_lists", has_address_lists},
    {"network.dns_options",
     [](const TaskSettings& settings) { return !settings.network.dns_options.empty(); }},
    {"secrets.containers", is_set_in_any<&TaskSettings::secrets, &SecretUse::containers>},
    {"containers.secret_placeholders",
     [](const TaskSettings& settings) {
       return std::ranges::any_of(settings.secrets, is_secret_placeholder, &SecretUse::variable);
     }},
    {"templates.containers", is_set_in_any<&TaskSettings::templates, &ConfigTemplate::containers>},
    {"volumes.containers", is_set_in_any<&TaskSettings::volumes, &VolumeMount::containers>},
    {"volumes.docker_socket", mounts_docker_socket},
    {"volumes.initial_files", is_set_in_any<&TaskSettings::volumes, &VolumeMount::initial_files>},
    {"volumes.keep", is_set_in_any<&TaskSettings::volumes, &VolumeMount::keep>},
    {"volumes.mode", is_set_in_any<&TaskSettings::volumes, &VolumeMount::mode>},
    {"volumes.must_exist", is_set_in_any<&TaskSettings::volumes, &VolumeMount::must_exist>},
    {"volumes.no_exec", is_set_in_any<&TaskSettings::volumes, &VolumeMount::no_exec>},
    {"volumes.owner", is_set_in_any<&TaskSettings::volumes, &VolumeMount::owner>},
    {"volumes.sub_path", is_set_in_any<&TaskSettings::volumes, &VolumeMount::sub_path>},
};

}  // namespace

std::vector<std::string> needs_of(const TaskSettings& settings) {
  if (is_default(settings)) return {};
  static const TaskSettings plain;
  std::set<std::string> needs;
  for (const ShapeMember& setting : all_settings()) {
    if (equal(*setting.shape, setting.in(&settings), setting.in(&plain))) continue;
    const std::string_view need = need_of_setting(setting.key());
    if (!need.empty() && (settings.image.empty() || !comes_with_image(need))) needs.emplace(need);
  }
  for (LinuxNamespace one : settings.isolate) needs.insert(need_of_value("isolate", one));
  if (settings.network != plain.network) {
    needs.insert(need_of_value("network", settings.network.mode));
  }
  if (settings.network.mode == NetworkMode::cluster) {
    if (needs.erase("allow_from") > 0) needs.insert(need_of_task_address);
    if (settings.network.internal) needs.insert(need_of_internal_network);
  }
  if (settings.standard_input >= StandardInput::open) needs.insert(need_of_open_input);
  if (settings.network.names) needs.insert(need_of_names);
  if (settings.network.near) needs.insert(need_of_near_instances);
  for (const PortMapping& port : settings.network.ports) {
    if (port.service_port != 0) needs.insert(need_of_service_ports);
    if (port.host_port != 0) needs.insert(need_of_host_ports);
  }
  const auto add_checks = [&](const std::vector<HealthCheck>& checks) {
    for (const HealthCheck& check : checks) {
      if (check.start_interval != Duration()) needs.insert(need_of_start_intervals);
      if (check.kind == CheckKind::https) needs.insert(need_of_value("checks", check.kind));
    }
  };
  add_checks(settings.checks);
  if (settings.image.starts_with(built_image_prefix)) needs.insert(need_of_built_images);
  for (const TaskContainer& container : settings.containers) {
    if (!container.image.empty()) needs.insert("image");
    if (container.image.starts_with(built_image_prefix)) needs.insert(need_of_built_images);
    if (!container.image_entrypoint) needs.insert(need_of_entrypoints);
    if (container.ignore_exit) needs.insert(need_of_ignored_exits);
    if (!container.user.empty() && container.image.empty() && settings.image.empty()) {
      needs.insert("user");
    }
    add_checks(container.checks);
  }
  for (const Download& download : settings.downloads) {
    if (download.keep_archive) needs.insert(need_of_kept_archives);
  }
  for (const VolumeMount& volume : settings.volumes) {
    if (volume.map_ids || volume.create) needs.insert(need_of_bind_options);
    if (is_root_volume(volume) && !settings.image.empty()) needs.insert(need_of_root_volumes);
    if (volume.shared) needs.insert(need_of_shared_volumes);
    if (is_external(volume)) {
      needs.emplace(need_of_plugins);
      needs.insert(need_of_driver(volume.csi.driver));
    }
    if (volume.kind == VolumeKind::persistent && volume.size_max > 0) {
      needs.insert(need_of_volume_sizes);
    }
  }
  for (const std::string& output : settings.outputs) {
    if (output.find_first_of("*?") != std::string::npos) needs.insert(need_of_patterns);
  }
  for (const SecretUse& secret : settings.secrets) {
    if (!secret.mode.empty()) needs.insert(need_of_secret_modes);
    if (!secret.file.empty()) needs.insert(need_of_secret_files);
  }
  for (const InnerNeed& need : inner_needs) {
    if (need.applies(settings)) needs.insert(need.name);
  }
  // A known setting with an unknown content must not pass for the setting that agents know.
  for (const auto& [name, value] : settings.newer) {
    needs.insert(is_setting(name) ? "newer " + name : name);
  }
  return {needs.begin(), needs.end()};
}

const std::vector<std::string>& all_needs() {
  static const std::vector<std::string> all = [] {
    std::set<std::string> needs{need_of_value("checks", CheckKind::https),
                                need_of_secret_files,
                                need_of_secret_modes,
                                need_of_bind_options,
                                need_of_built_images,
                                need_of_entrypoints,
                                need_of_ignored_exits,
                                need_of_kept_archives,
                                need_of_shared_volumes,
                                need_of_volume_sizes,
                                std::string(need_of_plugins),
                                need_of_names,
                                need_of_patterns,
                                need_of_open_input,
                                need_of_root_volumes,
                                need_of_task_address,
                                need_of_internal_network,
                                need_of_start_intervals,
                                need_of_service_ports,
                                need_of_host_ports,
                                need_of_near_instances,
                                need_of_framework_projects};
    for (const ShapeMember& setting : all_settings()) {
      if (const auto need = need_of_setting(setting.key()); !need.empty()) needs.emplace(need);
    }
    for (const InnerNeed& need : inner_needs) needs.insert(need.name);
    for (auto name : Words<LinuxNamespace>::all) needs.insert("isolate." + std::string(name));
    for (auto name : Words<NetworkMode>::all) needs.insert("network." + std::string(name));
    return std::vector<std::string>(needs.begin(), needs.end());
  }();
  return all;
}

std::string unmet_need(const std::vector<std::string>& needs,
                       const std::vector<AgentFeature>& features) {
  for (const std::string& need : needs) {
    auto found = std::ranges::find(features, need, &AgentFeature::name);
    if (found == features.end() && need == need_of_internal_network) {
      found = std::ranges::find(features, need_of_task_address, &AgentFeature::name);
    }
    if (found == features.end() && need.starts_with(need_of_driver(""))) {
      return "it has no CSI plug-in " + need.substr(need_of_driver("").size());
    }
    if (found == features.end()) return "it does not know " + need;
    if (!found->missing.empty()) return "it has no " + need + ": " + found->missing;
  }
  return {};
}

}  // namespace cluster
