#include "agentlib/container/host_features.hpp"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/network.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/translate.hpp"
#include "agentlib/process/task_process.hpp"
#include "base/files/whiteout.hpp"
#include "base/reasons/sentences.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* missing_command = "/no-such-command";

// Every step of a launch is performed before its command turns out to be missing.
std::string why_not(const ExitRecord& record) {
  if (reasons::of_exec_end(record.message).values.contains("program")) return {};
  // Ubuntu sets this. The first step that needs a capability in the user namespace then fails.
  const bool is_restricted =
      ::geteuid() != 0 && (record.number == EACCES || record.number == EPERM) &&
      read_file("/proc/sys/kernel/apparmor_restrict_unprivileged_userns") == "1\n";
  if (!is_restricted) return record.message;
  return record.message +
         "; AppArmor restricts user namespaces: load the profile cluster-supervisor "
         "(docs/operations/systemd.md)";
}

// Returns why a container with these settings does not start; empty: it does.
std::string try_container(const HostQuery& question, const TaskSettings& settings,
                          const Image* image, bool has_overlay) {
  std::string place = question.directory + "/probe-XXXXXX";
  if (::mkdtemp(place.data()) == nullptr) return "cannot make a directory in " + question.directory;
  // A task's user must be able to reach its sandbox.
  ::chmod(place.c_str(), 0755);
  const std::string sandbox = place + "/sandbox";
  const std::string run = place + "/run";
  ::mkdir(sandbox.c_str(), 0755);
  ::mkdir(run.c_str(), 0755);
  TaskSpec spec;
  spec.command.argv = {missing_command};
  spec.settings = settings;
  LaunchOrder order{.sandbox = sandbox, .arguments = spec.command.argv};
  std::string why = "its supervisor does not start";
  auto added = add_container(order, {.spec = spec,
                                     .image = image,
                                     .sandbox = sandbox,
                                     .run = run,
                                     .has_overlay = has_overlay,
                                     .confinement = question.confinement});
  if (!added) {
    why = added.error().context;
  } else if (write_file(run, order_file, encode(order), {}) == 0) {
    // The supervisor records a failed launch before the started process ends.
    auto starter = start_supervisor(question.supervisor, run);
    if (starter) ::waitpid(*starter, nullptr, 0);
    if (auto text = read_file(run + "/" + exit_file)) {
      if (auto record = decode_exit(*text)) why = why_not(*record);
    }
  }
  remove_tree(place);
  return why;
}

// Returns why a container with an empty image does not start.
std::string try_image(const HostQuery& question, bool has_overlay, bool host_users = false) {
  std::string layer = question.directory + "/layer-XXXXXX";
  if (::mkdtemp(layer.data()) == nullptr) return "cannot make a directory in " + question.directory;
  ::chmod(layer.c_str(), 0755);
  if (::geteuid() == 0) give_tree(layer, image_ids().outside, image_ids().outside);
  const Image image{.layers = {layer}};
  TaskSettings settings;
  settings.image = "probe";
  settings.host_users = host_users;
  std::string why;
  if (has_overlay && !can_mark_opaque(layer)) {
    why = "the file system of " + question.directory + " has no extended attributes for users";
  } else {
    why = try_container(question, settings, &image, has_overlay);
  }
  remove_tree(layer);
  return why;
}

std::string why_no_controller(const HostQuery& question, const char* controller) {
  if (question.cgroups == nullptr) return "the agent cannot use cgroups";
  if (question.cgroups->has(controller)) return {};
  return std::string("the agent's cgroup has no controller ") + controller;
}

std::string why_no_bridge(const std::string& why_no_own_network) {
  if (::geteuid() != 0) {
    const auto plugins = user_network_plugins({.mode = NetworkMode::bridge}, {});
    return plugins ? why_no_own_network : plugins.error().context;
  }
  auto plugins = network_plugins({.mode = NetworkMode::bridge}, {});
  if (!plugins) return plugins.error().context;
  for (const char* program : {"/usr/sbin/iptables", "/sbin/iptables"}) {
    if (::access(program, X_OK) == 0) return {};
  }
  return "iptables is not installed (package iptables)";
}

std::string why_no_cni() {
  if (::geteuid() != 0) return "the agent does not run as root";
  std::error_code error;
  return std::filesystem::is_empty(cni_config_directory, error) || error
             ? std::string("there is no network in ") + cni_config_directory
             : std::string();
}

void add_process_model_features(const HostQuery& question, HostSupport& support) {
  std::vector<AgentFeature>& features = support.features;
  // The namespaces that these apply to have needs of their own.
  for (const char* name : {"init", "hostname_suffix", "domainname", "sysctls", "cpus_max",
                           "network.dns_options", "network.address_lists"}) {
    features.push_back({name, ""});
  }
  for (const char* name : {"devices", "devices.target", "own_system_files"}) {
    features.push_back({name, support.no_containers});
  }
  features.push_back({"devices.access", why_no_controller(question, "devices")});
  std::string no_host_users = support.no_containers;
  if (no_host_users.empty() && ::geteuid() == 0) {
    no_host_users = try_image(question, support.no_overlay.empty(), true);
    if (!no_host_users.empty()) no_host_users += "; it needs the id-mapped mounts of Linux 5.19";
  }
  features.push_back({"host_users", no_host_users});
}

}  // namespace

HostSupport find_host_support(const HostQuery& question) {
  HostSupport support;
  const auto add = [&](std::string name, std::string missing) {
    support.features.push_back({.name = std::move(name), .missing = std::move(missing)});
  };

  constexpr std::pair<LinuxNamespace, const char*> namespaces[] = {
      {LinuxNamespace::pid, "pid"},         {LinuxNamespace::mount, "mount"},
      {LinuxNamespace::ipc, "ipc"},         {LinuxNamespace::uts, "uts"},
      {LinuxNamespace::network, "network"}, {LinuxNamespace::user, "user"},
      {LinuxNamespace::cgroup, "cgroup"}};
  TaskSettings all;
  for (const auto& [value, name] : namespaces) all.isolate.push_back(value);
  all.read_only = true;
  const bool has_all = try_container(question, all, nullptr, true).empty();
  const auto why_without = [&](const TaskSettings& settings) {
    return has_all ? std::string() : try_container(question, settings, nullptr, true);
  };
  for (const auto& [value, name] : namespaces) {
    TaskSettings one;
    one.isolate = std::vector{value};
    add(std::string("isolate.") + name, why_without(one));
  }
  TaskSettings read_only;
  read_only.read_only = true;
  add("read_only", why_without(read_only));
  TaskSettings lonely;
  lonely.network.mode = NetworkMode::none;
  const std::string why_no_own_network = why_without(lonely);
  add("network.none", why_no_own_network);
  lonely.confined = true;
  add("confined", try_container(question, lonely, nullptr, true));
  add("network.host", {});
  add("network.bridge", why_no_bridge(why_no_own_network));
  add("network.cni", why_no_cni());
  TaskSettings limited;
  limited.limits["core"] = {};
  const std::string why_no_privileges = why_without(limited);
  for (const char* name : {"directory", "limits", "seccomp"}) add(name, why_no_privileges);

  const std::string needs_root =
      ::geteuid() == 0 ? why_no_privileges : "the agent does not run as root";
  for (const char* name : {"user", "groups", "capabilities", "new_privileges"})
    add(name, needs_root);
  add("containers", {});
  add("secrets", {});
  const auto mounts =
      std::find_if(support.features.begin(), support.features.end(),
                   [](const AgentFeature& one) { return one.name == "isolate.mount"; });
  add("secrets.file", std::string(mounts->missing));
  add("cpuset", why_no_controller(question, "cpuset"));
  add("processes_max", why_no_controller(question, "pids"));

  support.no_overlay = try_image(question, true);
  if (!support.no_overlay.empty()) support.no_containers = try_image(question, false);
  add_process_model_features(question, support);
  return support;
}

}  // namespace cluster::agentlib
