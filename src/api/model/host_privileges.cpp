#include "api/model/host_privileges.hpp"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string_view>
#include <utility>

#include "api/model/failure_hook.hpp"
#include "api/model/host_ports.hpp"
#include "api/model/image_pins.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/time_zone_mount.hpp"

namespace cluster {
namespace {

using PrivilegeSet = std::set<std::string>;

bool starts_with_any(std::string_view text, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view one) { return text.starts_with(one); });
}

// In an image's user namespace these affect only the task's own files and processes, or nothing.
bool is_contained_capability(std::string_view name) {
  static constexpr std::string_view all[] = {
      "AUDIT_WRITE",      "CHOWN",         "DAC_OVERRIDE", "FOWNER",      "FSETID",
      "IPC_LOCK",         "IPC_OWNER",     "KILL",         "LEASE",       "MKNOD",
      "NET_BIND_SERVICE", "NET_BROADCAST", "SETFCAP",      "SETGID",      "SETPCAP",
      "SETUID",           "SYS_CHROOT",    "SYS_NICE",     "SYS_RESOURCE"};
  return std::ranges::count(all, name) > 0;
}

// `Program` is `TaskSettings` or `TaskContainer`.
template <class Program>
void add_program_privileges(const Program& program, bool has_image, const std::string& place,
                            PrivilegeSet& found) {
  if (is_local_image(program.image)) found.insert(place + "image from a path of the machine");
  if (program.seccomp != "default") found.insert(place + "seccomp = " + program.seccomp);
  for (const std::string& name : program.add_capabilities) {
    if (!has_image || !is_contained_capability(name))
      found.insert(place + "add_capabilities " + name);
  }
  if (has_image) return;
  if (!program.user.empty()) found.insert(place + "user without an image");
  if (program.new_privileges) found.insert(place + "new_privileges without an image");
}

void add_file_privileges(const TaskSettings& settings, PrivilegeSet& found) {
  for (const VolumeMount& volume : settings.volumes) {
    if (volume.kind == VolumeKind::host && !is_time_zone_mount(volume))
      found.insert("volumes with the host path " + volume.source);
    // These can name any data of the storage system, or reach the machine's mount(8).
    if (!volume.csi.id.empty()) found.insert("volumes.csi.id");
    if (!volume.csi.snapshot.empty()) found.insert("volumes.csi.snapshot");
    if (!volume.csi.parameters.empty()) found.insert("volumes.csi.parameters");
    if (!volume.csi.mount_options.empty()) found.insert("volumes.csi.mount_options");
  }
  for (const Download& download : settings.downloads) {
    if (!starts_with_any(download.url, {"http://", "https://"}))
      found.insert("downloads without HTTP");
  }
  if (!settings.devices.empty()) found.insert("devices");
  if (!settings.image.empty()) return;
  if (!settings.groups.empty()) found.insert("groups without an image");
  if (!settings.volume_group.empty()) found.insert("volume_group without an image");
}

void add_kernel_privileges(const TaskSettings& settings, PrivilegeSet& found) {
  const NetworkMode mode = settings.network.mode;
  if (mode == NetworkMode::host) found.insert("network.mode = host");
  if (mode == NetworkMode::cni) found.insert("network.mode = cni");
  if (settings.host_users) found.insert("host_users");
  // The agent writes them as root, and some kernels share other parameters between namespaces.
  for (const auto& [name, value] : settings.sysctls) {
    if (!starts_with_any(name, {"net.ipv4.", "net.ipv6.", "net.unix.", "net.core.somaxconn",
                                "kernel.msg", "kernel.sem", "kernel.shm", "fs.mqueue."}))
      found.insert("sysctls." + name);
  }
  for (const auto& [name, limit] : settings.limits) {
    if ((name == "rtprio" || name == "nice") && limit.hard > 0) found.insert("limits." + name);
  }
}

// The ports of its resources stay reachable at the machine's address.
void move_to_bridge(NetworkSettings& network, const Resources& resources) {
  constexpr std::uint64_t mappings_max = 1000;
  network.mode = NetworkMode::bridge;
  const std::uint64_t count = std::min(count_ports(resources), mappings_max);
  if (network.ports.size() < count) network.ports.resize(count);
}

}  // namespace

std::vector<std::string> host_privileges_of(const TaskSettings& settings) {
  if (!settings.executor.empty()) return {};
  PrivilegeSet found;
  const bool has_image = !settings.image.empty();
  add_program_privileges(settings, has_image, "", found);
  for (const TaskContainer& container : settings.containers)
    add_program_privileges(container, has_image || !container.image.empty(), "containers.", found);
  add_file_privileges(settings, found);
  add_kernel_privileges(settings, found);
  for (const auto& [name, value] : settings.newer) found.insert("the unknown setting " + name);
  if (found.empty() && !settings.confined) found.insert(unconfined_privilege);
  return {found.begin(), found.end()};
}

std::vector<std::string> host_privileges_of(const JobSpec& job) {
  PrivilegeSet found;
  for (const StageSpec& stage : job.stages) {
    for (std::string& one : host_privileges_of(stage.settings)) found.insert(std::move(one));
  }
  return {found.begin(), found.end()};
}

std::string host_privileges_text(const std::vector<std::string>& privileges) {
  if (privileges.size() == 1 && privileges.front() == unconfined_privilege)
    return "it is not confined until you submit or deploy it again, so it has host privileges: ";
  std::string list;
  for (const std::string& one : privileges) list += (list.empty() ? "" : ", ") + one;
  return "it has host privileges (" + list + "): ";
}

void confine_framework_task(TaskSettings& settings, const Resources& resources) {
  if (!settings.executor.empty()) return;
  settings.confined = true;
  if (settings.network.mode == NetworkMode::host) move_to_bridge(settings.network, resources);
}

void confine_stage(StageSpec& stage, bool asks_for_host_network) {
  if (!stage.settings.executor.empty()) return;
  stage.settings.confined = true;
  NetworkSettings& network = stage.settings.network;
  if (network.mode != NetworkMode::host || asks_for_host_network) return;
  network.mode = NetworkMode::cluster;
  // Only a job that names ports of the machine, or an app of Marathon, expects clients there.
  if (count_ports(stage.resources) > 0 ||
      std::ranges::any_of(network.ports, &PortMapping::host_port) ||
      is_app_with_host_ports(stage.command, stage.settings))
    move_to_bridge(network, stage.resources);
}

void confine_job(JobSpec& job) {
  job = with_inherited_hook(std::move(job));  // It would not recognize a confined hook.
  for (StageSpec& stage : job.stages) {
    StageSpec confined = stage;
    confine_stage(confined, asks_for_host_network(job, stage));
    if (host_privileges_of(confined.settings).empty()) stage = std::move(confined);
  }
}

// In a project, the client has already replaced the default.
bool asks_for_host_network(const JobSpec& job, const StageSpec& stage) {
  return stage.settings.network.mode == NetworkMode::host &&
         (!stage.settings.project.empty() ||
          std::ranges::count(job.host_network_stages, stage.name) > 0);
}

bool has_confined_stage(const JobSpec& job) {
  return std::ranges::any_of(job.stages, &TaskSettings::confined, &StageSpec::settings);
}

}  // namespace cluster
