#include "agentlib/container/container_files.hpp"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "agentlib/container/cgroup_view.hpp"
#include "agentlib/container/hosts_file.hpp"
#include "agentlib/container/ids.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/container/task_devices.hpp"
#include "agentlib/container/task_dns.hpp"
#include "agentlib/limits/machine.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::uint32_t terminal_group = 5;  // "tty" in every distribution.

void add_sysfs(ContainerPlan& plan, const TaskSettings& settings) {
  // The kernel refuses a new sysfs unless the task's user namespace owns its network. The
  // supervisor then takes `source`.
  plan.mounts.push_back({.target = "/sys",
                         .source = "/sys",
                         .type = plan.has_own_system_files ? "sysfs" : "bind",
                         .read_only = true,
                         .is_optional = plan.has_own_system_files});
  const bool has_other_view = std::ranges::any_of(settings.volumes, [](const VolumeMount& one) {
    return one.target == "/sys" || one.target == "/sys/" ||
           one.target.starts_with(cgroup_view_path);
  });
  if (!has_other_view) add_cgroup_view(plan, own_places());
}

Result<void> add_file(ContainerPlan& plan, const std::string& directory, const std::string& name,
                      const std::string& text) {
  if (const int error = write_file(directory, name, text, {})) {
    return Error{Errc::storage,
                 "cannot write " + directory + "/" + name + ": " + std::strerror(error)};
  }
  const std::string path = directory + "/" + name;
  if (plan.has_own_system_files && ::geteuid() == 0 &&
      ::lchown(path.c_str(), outside_id(plan.users, 0), outside_id(plan.groups, 0)) != 0) {
    return Error{Errc::storage, "cannot give " + path + " to the task: " + std::strerror(errno)};
  }
  plan.mounts.push_back({.target = "/etc/" + name,
                         .source = path,
                         .read_only = plan.has_own_system_files && plan.read_only});
  return {};
}

}  // namespace

Result<void> add_system_mounts(ContainerPlan& plan, const TaskSettings& settings) {
  plan.mounts.push_back({.target = "/proc", .type = "proc"});
  plan.mounts.push_back({.target = "/dev", .type = "tmpfs", .options = "mode=755,size=64k"});
  for (const char* name : {"null", "zero", "full", "random", "urandom", "tty"}) {
    const std::string path = std::string("/dev/") + name;
    plan.mounts.push_back(
        {.target = path, .source = path, .has_devices = true, .is_optional = true});
  }
  std::string terminals = "newinstance,ptmxmode=0666,mode=0620";
  if (has_id(plan.groups, terminal_group)) terminals += ",gid=" + std::to_string(terminal_group);
  plan.mounts.push_back({.target = "/dev/pts", .type = "devpts", .options = terminals});
  plan.mounts.push_back({.target = "/dev/shm", .type = "tmpfs", .options = "mode=1777"});
  if ((plan.namespaces & CLONE_NEWIPC) != 0) {
    plan.mounts.push_back({.target = "/dev/mqueue", .type = "mqueue"});
  }
  plan.links = {{.target = "/dev/ptmx", .leads_to = "pts/ptmx"},
                {.target = "/dev/fd", .leads_to = "/proc/self/fd"},
                {.target = "/dev/stdin", .leads_to = "/proc/self/fd/0"},
                {.target = "/dev/stdout", .leads_to = "/proc/self/fd/1"},
                {.target = "/dev/stderr", .leads_to = "/proc/self/fd/2"}};
  add_sysfs(plan, settings);
  const auto devices = find_devices(settings.devices);
  if (!devices) return devices.error();
  for (const DeviceSetting& device : *devices) {
    plan.mounts.push_back({.target = device.target, .source = device.source, .has_devices = true});
  }
  return {};
}

void protect_system_files(ContainerPlan& plan) {
  plan.masked = {"/proc/acpi",
                 "/proc/asound",
                 "/proc/kcore",
                 "/proc/keys",
                 "/proc/latency_stats",
                 "/proc/sched_debug",
                 "/proc/scsi",
                 "/proc/timer_list",
                 "/proc/timer_stats",
                 "/sys/firmware",
                 "/sys/devices/virtual/powercap"};
  plan.read_only_paths = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"};
  // The /sys of another root is read-only as a whole.
  if (!has_own_root(plan)) plan.read_only_paths.push_back("/sys");
}

MachineFiles read_machine_files() {
  // The resolver of systemd listens on the loopback interface, and keeps its own sources there.
  return {
      .hostname = system_hostname(),
      .hosts = read_file("/etc/hosts").value_or(std::string()),
      .resolv_conf = read_file("/etc/resolv.conf").value_or(std::string()),
      .outer_resolv_conf = read_file("/run/systemd/resolve/resolv.conf").value_or(std::string())};
}

Result<void> add_network_files(ContainerPlan& plan, const ProgramDecision& decision,
                               const std::string& directory, const std::string& service_names) {
  const std::string hostname = plan.layers.empty() ? "" : decision.hostname + "\n";
  std::string hosts = decision.hosts;
  if (!decision.name_of_address.empty()) {
    hosts += hosts_line("127.0.1.1", decision.name_of_address);
  }
  const bool has_services = decision.has_service_names && !service_names.empty();
  if (has_services && !decision.project.empty()) hosts += project_mark + decision.project + "\n";
  if (has_services) hosts += service_names_mark;
  if (has_services && plan.has_own_system_files) hosts += own_lines_mark;
  if (!decision.resolver.empty()) {
    const std::string records =
        service_names.empty() ? directory : make_dns_directory(service_names);
    if (const int error = write_file(directory, resolver_file,
                                     decision.resolver + "directory " + records + "\n", {})) {
      return Error{Errc::storage,
                   "cannot write " + directory + "/" + resolver_file + ": " + std::strerror(error)};
    }
  }
  using File = std::pair<const char*, const std::string*>;
  for (const auto& [name, text] : {File{"hosts", &hosts}, File{"hostname", &hostname},
                                   File{"resolv.conf", &decision.resolv_conf}}) {
    if (text->empty()) continue;
    if (auto added = add_file(plan, directory, name, *text); !added) return added;
  }
  const int error = has_services ? add_service_names(directory + "/hosts", service_names) : 0;
  if (error == 0) return {};
  return Error{Errc::storage, "cannot write " + directory + "/hosts: " + std::strerror(error)};
}

}  // namespace cluster::agentlib
