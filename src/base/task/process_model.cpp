#include "base/task/process_model.hpp"

#include <algorithm>
#include <initializer_list>

#include "base/task/device_setting.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_memory.hpp"

namespace cluster {
namespace {

bool is_among(std::string_view name, std::initializer_list<std::string_view> all) {
  return std::ranges::find(all, name) != all.end();
}

// The kernel checks these in the machine's user namespace.
bool is_machine_capability(std::string_view name) {
  return is_among(
      name, {"ALL", "AUDIT_CONTROL", "AUDIT_READ", "BLOCK_SUSPEND", "BPF", "IPC_LOCK",
             "LINUX_IMMUTABLE", "MAC_ADMIN", "MAC_OVERRIDE", "PERFMON", "SYSLOG", "SYS_MODULE",
             "SYS_NICE", "SYS_RAWIO", "SYS_RESOURCE", "SYS_TIME", "SYS_TTY_CONFIG", "WAKE_ALARM"});
}

std::string problem_of_uts_names(const TaskSettings& settings) {
  const std::string& domain = settings.domainname;
  if (!domain.empty() && (domain.size() > 253 || !rules::is_id(domain))) {
    return "domainname is " + rules::quoted_setting(domain) +
           "; write a domain such as \"example.org\"";
  }
  if (settings.hostname_suffix == HostnameSuffix::index && settings.hostname.empty()) {
    return "hostname_suffix is \"index\", but there is no hostname to append it to";
  }
  if (has_own_namespace(settings, LinuxNamespace::uts)) return {};
  if (domain.empty() && settings.hostname_suffix == HostnameSuffix::none) return {};
  return std::string(domain.empty() ? "hostname_suffix" : "domainname") +
         " would change the machine's name; add \"uts\" to isolate";
}

std::string problem_of_device_entry(const std::string& text, bool has_image) {
  const auto device = parse_device_setting(text);
  if (device && (has_image || device->source == device->target)) return {};
  return "devices has " + rules::quoted_setting(text) +
         (device ? ", but only a task with an image can give a device another path"
                 : "; write a path, and what is allowed: \"/dev/kvm\", \"/dev/kvm:rw\" or "
                   "\"/dev/sdb:/dev/xvdc:r\"");
}

std::string problem_of_process_lists(const TaskSettings& settings) {
  for (const std::string& device : settings.devices) {
    auto problem = problem_of_device_entry(device, !settings.image.empty());
    if (!problem.empty()) return problem;
  }
  for (const std::string& group : settings.groups) {
    if (!group.empty() && group.find_first_of(": \t\n,") == group.npos) continue;
    return "groups has " + rules::quoted_setting(group) + "; write a name or an id: \"video\"";
  }
  for (const auto& [name, value] : settings.sysctls) {
    if (auto problem = problem_of_sysctl(name, settings); !problem.empty()) return problem;
    if (value.find('\n') != value.npos) return "sysctls." + name + " must be a single line";
  }
  const std::string letters = std::string(rules::variable_letters) + ":-";
  for (const std::string& option : settings.network.dns_options) {
    if (!option.empty() && rules::consists_of(option, letters)) continue;
    return "network.dns_options has " + rules::quoted_setting(option) +
           "; write one option of resolv.conf in each entry: \"ndots:2\"";
  }
  return {};
}

}  // namespace

bool has_own_namespace(const TaskSettings& settings, LinuxNamespace name) {
  if (std::ranges::count(settings.isolate, name) > 0) return true;
  return name == LinuxNamespace::network ? settings.network.mode != NetworkMode::host
                                         : !settings.image.empty() || settings.confined;
}

bool uses_discovery(const TaskSettings& settings) {
  const NetworkSettings& network = settings.network;
  if (!settings.templates.empty()) return true;
  if (network.mode == NetworkMode::none) return false;
  return has_images(settings) || network.mode != NetworkMode::host || network.names ||
         !network.hosts.empty();
}

bool has_images(const TaskSettings& settings) {
  return !settings.image.empty() ||
         std::any_of(settings.containers.begin(), settings.containers.end(),
                     [](const TaskContainer& one) { return !one.image.empty(); });
}

bool needs_host_users(const TaskSettings& settings) {
  const auto adds_some = [](const auto& program) {
    return std::ranges::any_of(program.add_capabilities, is_machine_capability);
  };
  return !settings.image.empty() && (!settings.devices.empty() || adds_some(settings) ||
                                     std::ranges::any_of(settings.containers, adds_some));
}

std::string problem_of_sysctl(std::string_view name, const TaskSettings& settings) {
  const std::string begin = "sysctls has " + rules::quoted_setting(name);
  if (!rules::consists_of(name, std::string(rules::variable_letters) + ".-") ||
      name.ends_with('.') || name.find("..") != name.npos) {
    return begin + "; write a name such as \"net.core.somaxconn\"";
  }
  if (name.starts_with("net.")) {
    if (has_own_namespace(settings, LinuxNamespace::network)) return {};
    return begin + ", which would change the machine's network; choose another network.mode";
  }
  if (name.starts_with("fs.mqueue.") ||
      is_among(name,
               {"kernel.msgmax", "kernel.msgmnb", "kernel.msgmni", "kernel.sem", "kernel.shmall",
                "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced"})) {
    if (has_own_namespace(settings, LinuxNamespace::ipc)) return {};
    return begin + ", which would change the machine; add \"ipc\" to isolate";
  }
  if (name == "kernel.domainname" || name == "kernel.hostname") {
    return begin + "; use the setting " + std::string(name.substr(name.find('.') + 1));
  }
  return begin + ", which applies to the whole machine; set it there with sysctl";
}

std::string problem_of_process_model(const TaskSettings& settings) {
  if (settings.image.empty() && (settings.own_system_files || settings.host_users)) {
    return std::string(settings.host_users ? "host_users" : "own_system_files") +
           " is set without an image; name one or leave it out";
  }
  if (settings.host_users && std::ranges::count(settings.isolate, LinuxNamespace::user) > 0) {
    return "host_users is set, but isolate has \"user\"; leave out one of the two";
  }
  if (!(settings.cpus_max == 0 || (settings.cpus_max >= 0.001 && settings.cpus_max <= 1e6))) {
    return "cpus_max is a number of processors from 0.001 to 1000000, or 0 for no limit";
  }
  if (!(settings.mem_max == 0 ||
        (settings.mem_max >= 0.001 && settings.mem_max <= mem_max_highest))) {
    return "mem_max is a number of MiB from 0.001 to 1000000000, or 0 if mem is the limit";
  }
  if (settings.cpus_max > 0 && !settings.cpu_burst) {
    return "cpus_max is only used with cpu_burst; without it, cpus is the limit";
  }
  if (auto problem = problem_of_uts_names(settings); !problem.empty()) return problem;
  return problem_of_process_lists(settings);
}

}  // namespace cluster
