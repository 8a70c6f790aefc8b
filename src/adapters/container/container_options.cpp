#include "adapters/container/container_options.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>
#include <utility>

#include "adapters/container/option_parts.hpp"
#include "base/task/process_model.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::container {
namespace {

constexpr Duration docker_check_time = std::chrono::seconds(30);
constexpr Duration check_interval_min = std::chrono::milliseconds(100);

Duration time_or(Duration given, Duration least, Duration if_zero) {
  return given == Duration() ? if_zero : std::max(given, least);
}

ImageCheck image_check_of(const HealthOptions& health) {
  return {.enabled = true,
          .purpose = health.purpose,
          .grace = health.start_period,
          .interval = time_or(health.interval, check_interval_min, {}),
          .timeout = time_or(health.timeout, std::chrono::milliseconds(1), {}),
          .failures_max = health.retries,
          .start_interval = time_or(health.start_interval, check_interval_min, {})};
}

void add_health_check(const HealthOptions& health, std::vector<HealthCheck>& checks,
                      Losses& losses) {
  const std::vector<std::string>& test = health.test;
  if (test.empty() || test.front() == "NONE") return;
  if (test.size() < 2 || (test.front() != "CMD" && test.front() != "CMD-SHELL")) {
    return losses.push_back(
        {Option::health, Severity::invalid, "must be NONE, or CMD or CMD-SHELL with a command"});
  }
  HealthCheck check{
      .purpose = health.purpose,
      .interval = time_or(health.interval, check_interval_min, docker_check_time),
      .timeout = time_or(health.timeout, std::chrono::milliseconds(1), docker_check_time)};
  if (health.retries > 0) check.failures_max = health.retries;
  // Docker's first check comes after one interval. Here, that time passes with quicker ones.
  check.grace = std::max(health.start_period, check.interval);
  check.start_interval = std::min(
      time_or(health.start_interval, check_interval_min, std::chrono::seconds(1)), check.interval);
  if (test.front() == "CMD-SHELL") check.command = {"/bin/sh", "-c"};
  check.command.insert(check.command.end(), test.begin() + 1, test.end());
  checks.push_back(std::move(check));
}

void add_ulimits(const ContainerOptions& options, TaskSettings& settings, Losses& losses) {
  const auto amount = [](double value) {
    return value >= 0 && value <= 1e18 ? static_cast<std::uint64_t>(value)
                                       : unlimited_process_limit;
  };
  std::map<std::string, ProcessLimit> own;
  for (const Ulimit& one : options.ulimits)
    own[lower_case(one.name)] = {.soft = amount(one.soft), .hard = amount(one.hard)};
  for (const auto& [name, limit] : own) {
    const std::string problem = problem_of(TaskSettings{.limits = {{name, limit}}});
    if (!problem.empty()) {
      losses.push_back({Option::ulimits, Severity::refusal, "is not valid: " + problem});
      continue;
    }
    ProcessLimit& merged = settings.limits[name];
    merged = {.soft = std::max(merged.soft, limit.soft), .hard = std::max(merged.hard, limit.hard)};
  }
}

void add_sysctls(const ContainerOptions& options, TaskSettings& settings, Losses& losses) {
  for (const auto& [given, value] : options.sysctls) {
    std::string name = given;
    if (name.find('.') == name.npos) std::ranges::replace(name, '/', '.');
    if (name == "kernel.domainname") {
      settings.domainname = value;
    } else if (const std::string problem = problem_of_sysctl(name, settings); !problem.empty()) {
      // The adapter names the field.
      losses.push_back({Option::sysctls, Severity::invalid, problem.substr(problem.find(' ') + 1)});
    } else if (settings.sysctls.emplace(name, value).first->second != value) {
      losses.push_back({Option::sysctls, Severity::refusal,
                        "has " + name + ", which another container sets to a different value"});
    }
  }
}

void add_host_names(const ContainerOptions& options, TaskSettings& settings, Losses& losses) {
  if (!options.hostname.empty()) settings.hostname = options.hostname;
  if (!options.domainname.empty()) settings.domainname = options.domainname;
  NetworkSettings& network = settings.network;
  add_missing(network.dns, options.dns);
  add_missing(network.search, options.dns_search);
  std::erase(network.search, ".");  // It stands for no domain.
  add_missing(network.dns_options, options.dns_options);
  for (HostEntry entry : options.extra_hosts) {
    std::erase_if(entry.address, [](char c) { return c == '[' || c == ']'; });
    if (entry.name.empty() || entry.address.empty()) {
      losses.push_back({Option::extra_hosts, Severity::refusal,
                        "has the host '" + entry.name + entry.address + "'; write NAME:ADDRESS"});
      continue;
    }
    std::string& addresses = network.hosts[entry.name];
    if (std::ranges::count(split<std::string>(addresses, ","), entry.address) == 0)
      addresses += (addresses.empty() ? "" : ",") + entry.address;
  }
}

// Monitoring agents read the machine's processes from such a mount.
bool mounts_host_processes(const TaskSettings& settings) {
  return std::ranges::any_of(settings.volumes, [](const VolumeMount& one) {
    return one.kind == VolumeKind::host && (one.source == "/proc" || one.source == "/proc/");
  });
}

void apply_namespace_modes(const ContainerOptions& options, TaskSettings& settings,
                           Losses& losses) {
  const auto is_host = [&](Option option, const std::string& mode) {
    constexpr auto known =
        std::to_array<std::string_view>({"", "default", "private", "shareable", "host"});
    if (mode.starts_with("container:") || mode.starts_with("service:")) {
      losses.push_back(
          {option, Severity::refusal,
           "is " + mode + ", which is not supported; run both programs in one container"});
    } else if (std::ranges::count(known, mode) == 0) {
      losses.push_back({option, Severity::invalid, "is " + mode + ", which is not supported"});
    }
    return mode == "host";
  };
  const bool has_image = !settings.image.empty();  // Other tasks share the machine's namespaces.
  if (is_host(Option::pid_mode, options.pid_mode) && has_image)
    losses.push_back({Option::pid_mode,
                      mounts_host_processes(settings) ? Severity::warning : Severity::refusal,
                      "is host, but a container cannot see the machine's processes, except in a "
                      "mount of its /proc; only a task without an image can signal them"});
  // Most containers ask for this only to get a large /dev/shm, which they have here.
  if (is_host(Option::ipc_mode, options.ipc_mode) && has_image) {
    losses.push_back({Option::ipc_mode, Severity::warning,
                      "is host, but the container shares no memory with other programs"});
  }
  if (is_host(Option::uts_mode, options.uts_mode)) {
    settings.hostname.clear();
    settings.hostname_suffix = HostnameSuffix::none;
  }
  if (is_host(Option::userns_mode, options.userns_mode) && has_image) settings.host_users = true;
  if (is_host(Option::cgroup_mode, options.cgroup_mode) && settings.own_system_files) {
    losses.push_back({Option::cgroup_mode, Severity::warning,
                      "is host, but the container sees only its own cgroup"});
  }
  if (options.cgroup_mode == "private" &&
      std::ranges::count(settings.isolate, LinuxNamespace::cgroup) == 0)
    settings.isolate.push_back(LinuxNamespace::cgroup);
}

void check_runtime_and_logs(const ContainerOptions& options, Losses& losses) {
  constexpr auto plain_runtimes =
      std::to_array<std::string_view>({"", "default", "runc", "crun", "io.containerd.runc.v2"});
  const bool is_for_gpus = options.runtime == "nvidia" && options.has_gpus;
  if (!is_for_gpus && std::ranges::count(plain_runtimes, options.runtime) == 0) {
    losses.push_back({Option::runtime, Severity::refusal,
                      "is " + options.runtime +
                          ", which is not supported; leave it out for the isolation of runc"});
  }
  const std::string& driver = options.log_driver;
  if (driver.empty() || driver == "json-file" || driver == "local") return;
  losses.push_back({Option::log_driver, Severity::note,
                    "is " + driver + ", which has no effect: `cluster logs` shows the output"});
}

// Applies what all containers of a task share.
void apply_shared_options(const ContainerOptions& options, ProcessModel model,
                          TaskSettings& settings, Losses& losses) {
  add_missing(settings.groups, options.groups);
  std::erase(settings.groups, "");  // An unset variable leaves this.
  add_ulimits(options, settings, losses);
  add_devices(options, settings, losses);
  add_sysctls(options, settings, losses);
  add_host_names(options, settings, losses);
  apply_namespace_modes(options, settings, losses);
  check_runtime_and_logs(options, losses);
  const bool uses_machine =
      settings.network.mode == NetworkMode::host || needs_host_users(settings);
  if (model == ProcessModel::docker && uses_machine) settings.host_users = true;
}

// `Target` is `TaskSettings` or `TaskContainer`.
template <class Target>
void set_privileges(const Privileges& privileges, Target& target) {
  target.read_only = privileges.read_only;
  target.add_capabilities = privileges.add_capabilities;
  target.drop_capabilities = privileges.drop_capabilities;
  target.new_privileges = privileges.new_privileges;
  target.seccomp = privileges.seccomp;
}

}  // namespace

Losses apply_options(const ContainerOptions& options, TaskSettings& settings,
                     std::map<std::string, std::string>& environment) {
  Losses losses;
  const ProcessModel model = settings.image.empty() ? ProcessModel::native : options.model;
  settings.init = options.init.value_or(model == ProcessModel::native);
  settings.own_system_files = model == ProcessModel::docker;
  if (options.stdin_open) settings.standard_input = StandardInput::open;
  if (options.tty) {
    settings.standard_input = StandardInput::open_terminal;
    environment.emplace("TERM", "xterm");
  }
  if (options.health) {
    if (options.health->test.empty() && !settings.image.empty())
      settings.image_check = image_check_of(*options.health);
    add_health_check(*options.health, settings.checks, losses);
  }
  const Privileges privileges = privileges_of(options, model, losses);
  set_privileges(privileges, settings);
  add_tmpfs_mounts(options, {}, settings, losses);
  apply_shared_options(options, model, settings, losses);
  return losses;
}

Losses apply_options(const ContainerOptions& options, TaskSettings& settings,
                     TaskContainer& container) {
  Losses losses;
  const ProcessModel model = settings.image.empty() ? ProcessModel::native : options.model;
  if (options.health) add_health_check(*options.health, container.checks, losses);
  const Privileges privileges = privileges_of(options, model, losses);
  container.own_privileges = privileges != Privileges{settings.read_only, settings.add_capabilities,
                                                      settings.drop_capabilities,
                                                      settings.new_privileges, settings.seccomp};
  if (model == ProcessModel::docker) {
    container.own_environment = true;
    // It then has the user of its image instead of the task's.
    if (container.user.empty() && !settings.user.empty()) container.own_privileges = true;
  }
  if (settings.image.empty() && container.image.empty() && container.own_privileges) {
    container.own_privileges = false;
    losses.push_back({Option::cap_add, Severity::warning,
                      "is that of the main program, because neither has an image"});
  }
  if (container.own_privileges) set_privileges(privileges, container);
  add_tmpfs_mounts(options, {container.name}, settings, losses);
  apply_shared_options(options, model, settings, losses);
  return losses;
}

}  // namespace cluster::container
