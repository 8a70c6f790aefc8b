// Parses the fields of a task's `config` that are options of its container.
#include <algorithm>
#include <utility>

#include "adapters/container/option_findings.hpp"
#include "adapters/container/option_syntax.hpp"
#include "adapters/import/nomad/nomad_parts.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::nomad {

container::ContainerOptions read_options(FieldReader<config_fields>& in) {
  container::ContainerOptions options{.tty = in.truth("tty", false),
                                      .stdin_open = in.truth("interactive", false),
                                      .privileged = in.truth("privileged", false),
                                      .read_only = in.truth("readonly_rootfs", false),
                                      .cap_add = in.texts("cap_add"),
                                      .cap_drop = in.texts("cap_drop"),
                                      .security_options = in.texts("security_opt"),
                                      .groups = in.texts("group_add"),
                                      .sysctls = read_map(in, "sysctl"),
                                      .dns = in.texts("dns_servers"),
                                      .dns_search = in.texts("dns_search_domains"),
                                      .dns_options = in.texts("dns_options"),
                                      .pid_mode = in.text("pid_mode"),
                                      .ipc_mode = in.text("ipc_mode"),
                                      .uts_mode = in.text("uts_mode"),
                                      .userns_mode = in.text("userns_mode"),
                                      .cgroup_mode = in.text("cgroupns"),
                                      .runtime = in.text("runtime")};
  if (in.has("init")) options.init = in.truth("init", false);
  if (const auto size = parse_size(in.text("shm_size", "0"))) {
    options.shm_size = static_cast<double>(*size);
  } else {
    options.shm_size = in.number("shm_size", 0);
  }
  for (const std::string& one : in.texts("extra_hosts"))
    options.extra_hosts.push_back(container::parse_host_entry(one));
  for (const auto& [name, value] : read_map(in, "ulimit")) {
    if (auto limit = container::parse_ulimit(name, value)) {
      options.ulimits.push_back(*std::move(limit));
    } else {
      in.fatal("ulimit", "has " + name + " = " + value + "; write a limit such as \"1024:4096\"");
    }
  }
  blocks(in, "devices", [&](const Json& one, const std::string& at) {
    FieldReader<docker_device_fields> device(one, at, in.findings());
    options.devices.push_back({.source = device.text("host_path"),
                               .target = device.text("container_path"),
                               .permissions = device.text("cgroup_permissions")});
  });
  return options;
}

void apply_task_options(Group& group) {
  using container::Option;
  TaskSettings& settings = group.stage.settings;
  std::ranges::stable_sort(group.options, {}, &TaskOptions::container_index);
  for (auto& [options, place, index] : group.options) {
    if (settings.network.mode != NetworkMode::cluster &&
        !std::exchange(options.dns_search, {}).empty())
      group.findings.push_back(
          {place + "/dns_search_domains", "is only converted for the network mode bridge"});
    options.has_gpus = group.stage.resources.scalar("gpus") > Scalar();
    container::report_losses(
        index ? apply_options(options, settings, settings.containers[*index])
              : apply_options(options, settings, group.stage.command.environment),
        container::LossAudience::importer, place, group.findings,
        {{Option::privileged, "privileged"},
         {Option::cap_add, "cap_add"},
         {Option::cap_drop, "cap_drop"},
         {Option::security_options, "security_opt"},
         {Option::ulimits, "ulimit"},
         {Option::devices, "devices"},
         {Option::sysctls, "sysctl"},
         {Option::extra_hosts, "extra_hosts"},
         {Option::pid_mode, "pid_mode"},
         {Option::ipc_mode, "ipc_mode"},
         {Option::uts_mode, "uts_mode"},
         {Option::userns_mode, "userns_mode"},
         {Option::cgroup_mode, "cgroupns"},
         {Option::runtime, "runtime"}});
    // The main task has the variables of the group.
    if (index) settings.containers[*index].own_environment = false;
  }
}

}  // namespace cluster::importing::nomad
