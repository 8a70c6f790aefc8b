#include "agentlib/container/decision.hpp"

#include <algorithm>
#include <csignal>
#include <map>
#include <set>
#include <sstream>

#include "agentlib/container/hosts_file.hpp"
#include "agentlib/container/plan.hpp"
#include "agentlib/container/task_dns.hpp"
#include "agentlib/process/host_file.hpp"
#include "agentlib/process/task_result.hpp"
#include "api/model/stage_results.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/confined_directory.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/signal_name.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* nobody = "65534";
constexpr std::string_view plain_hosts =
    "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n";
// These belong to the container, whatever its image says.
constexpr std::string_view system_directories[] = {"/proc", "/sys", "/dev", sandbox_in_image};

// Returns an absolute path without "." and "..".
std::string absolute_path(const std::string& path) {
  const auto plain = path_in_archive("/" + path);
  return "/" + (plain ? *plain : std::string());
}

bool is_at_or_below(std::string_view path, std::string_view directory) {
  return path.starts_with(directory) &&
         (path.size() == directory.size() || path[directory.size()] == '/');
}

std::string hostname_of_task(const TaskSpec& task) {
  constexpr std::size_t label_size_max = 63;
  const TaskSettings& settings = task.settings;
  if (settings.hostname_suffix == HostnameSuffix::none) return settings.hostname;
  std::string suffix;
  if (settings.hostname_suffix == HostnameSuffix::index) {
    const auto index = task.command.environment.find("CLUSTER_INDEX");
    suffix = index == task.command.environment.end() ? "0" : index->second.substr(0, 10);
  } else {
    suffix = sha256_hex(task.id.value()).substr(0, settings.hostname.empty() ? 12 : 8);
  }
  if (settings.hostname.empty()) return suffix;
  return settings.hostname.substr(0, label_size_max - 1 - suffix.size()) + "-" + suffix;
}

Result<void> set_user(const ProgramRequest& request, ProgramDecision& decision) {
  std::string name = request.spec.settings.user;
  if (name.empty() && request.image != nullptr) {
    name = request.image->user.empty() ? "0" : request.image->user;
  }
  if (name.empty() && request.is_root && is_isolated(request.spec.settings)) name = nobody;
  if (name.empty() && request.is_root && !request.spec.settings.groups.empty()) name = "0";
  if (name.empty()) return {};
  auto found = find_user(name, request.accounts);
  if (!found) return Error{Errc::invalid_argument, "user: " + found.error().context};
  decision.has_user = true;
  decision.user = *std::move(found);
  std::vector<std::uint32_t>& all = decision.user.more_groups;
  for (const std::string& text : request.spec.settings.groups) {
    const auto group = find_group(text, request.accounts);
    if (!group) return Error{Errc::invalid_argument, "groups: " + group.error().context};
    decision.added_groups.push_back(*group);
    if (std::ranges::count(all, *group) == 0) all.push_back(*group);
  }
  return {};
}

// The job's command replaces that of the image, but not its entrypoint.
Result<void> set_command(const ProgramRequest& request, ProgramDecision& decision) {
  const TaskSettings& settings = request.spec.settings;
  decision.directory = settings.directory;
  decision.arguments = request.arguments;
  if (request.image == nullptr) return {};
  const ImageConfig& image = *request.image;
  if (decision.directory.empty()) decision.directory = absolute_path(image.directory);
  decision.arguments = settings.image_entrypoint ? image.entrypoint : std::vector<std::string>();
  const Command& command = request.spec.command;
  const bool has_command = !command.argv.empty() || !command.shell.empty();
  const auto& rest = has_command ? request.arguments : image.command;
  decision.arguments.insert(decision.arguments.end(), rest.begin(), rest.end());
  if (!decision.arguments.empty() || settings.builtin != BuiltinCommand::none) return {};
  return Error{Errc::invalid_argument, "image: it has no command of its own; name one"};
}

void set_stop_signal(const ProgramRequest& request, ProgramDecision& decision) {
  const std::string& own = request.spec.settings.stop_signal;
  if (!own.empty()) decision.stop_signal = signal_number(own).value_or(SIGTERM);
  if (!own.empty() || request.image == nullptr) return;
  decision.stop_signal = signal_number(request.image->stop_signal).value_or(SIGTERM);
}

// The job's own variables come first, then the agent's, then the image's. Only a few are defaults
// that the image replaces.
void set_environment(const ProgramRequest& request, ProgramDecision& decision) {
  decision.environment = request.environment;
  const TaskSettings& settings = request.spec.settings;
  if (settings.hostname_suffix != HostnameSuffix::none || settings.own_system_files) {
    decision.environment.push_back("CLUSTER_HOSTNAME=" + decision.hostname);
  }
  if (request.image == nullptr) return;
  std::map<std::string, std::string> all;
  for (const std::string& variable : decision.environment) {
    const std::size_t equals = variable.find('=');
    all[variable.substr(0, equals)] = variable.substr(equals + 1);
  }
  const auto& own = request.spec.command.environment;
  const std::map<std::string, std::string> defaults{{"HOME", decision.user.home},
                                                    {"HOSTNAME", decision.hostname}};
  for (const auto& [name, value] : defaults) {
    if (!own.contains(name)) all[name] = value;
  }
  for (const auto& [name, value] : request.image->environment) {
    if (own.contains(name) || name.starts_with("CLUSTER_")) continue;
    if (name == "PATH" || defaults.contains(name) || !all.contains(name)) all[name] = value;
  }
  if (settings.standard_input == StandardInput::open_terminal) all.emplace("TERM", "xterm");
  if (!own.contains("CLUSTER_SANDBOX")) all["CLUSTER_SANDBOX"] = sandbox_in_image;
  using Path = std::pair<const char*, const char*>;
  for (const auto& [name, file] :
       {Path{result_variable, result_file}, Path{results_variable, results_directory},
        Path{host_file_variable, host_file_name}}) {
    if (!own.contains(name) && all.contains(name))
      all[name] = std::string(sandbox_in_image) + "/" + file;
  }
  decision.environment.clear();
  for (const auto& [name, value] : all) decision.environment.push_back(name + "=" + value);
}

void set_volumes(const ProgramRequest& request, ProgramDecision& decision) {
  if (request.image == nullptr) return;
  std::set<std::string> replaced{"/"};
  for (const VolumeMount& volume : request.spec.settings.volumes) {
    replaced.insert(absolute_path(volume.target));
  }
  std::set<std::string> volumes;
  for (const std::string& declared : request.image->volumes) {
    const std::string path = absolute_path(declared);
    const bool is_of_system = std::ranges::any_of(
        system_directories,
        [&](std::string_view directory) { return is_at_or_below(path, directory); });
    if (!is_of_system && !replaced.contains(path)) volumes.insert(path);
  }
  decision.volumes.assign(volumes.begin(), volumes.end());
}

// The addresses that the job gives count for every name, also the task's own.
void set_hosts(const ProgramRequest& request, ProgramDecision& decision) {
  const NetworkSettings& network = request.spec.settings.network;
  const bool is_private = has_private_network(network);
  if (request.image == nullptr && network.hosts.empty() && !is_private && !network.names) return;
  decision.has_service_names =
      network.mode != NetworkMode::none && network.mode != NetworkMode::cluster;
  decision.project = request.spec.settings.project;
  std::set<std::string> known;
  const bool has_machines = network.mode == NetworkMode::host && !request.machine.hosts.empty();
  decision.hosts =
      hosts_without(has_machines ? std::string_view(request.machine.hosts) : plain_hosts,
                    [&](const std::string& name) {
                      if (network.hosts.contains(name)) return true;
                      known.insert(name);
                      return false;
                    });
  for (const auto& [name, addresses] : network.hosts) {
    std::istringstream list(
        addresses == host_gateway ? host_gateway_of(request.spec, request.is_root) : addresses);
    for (std::string address; std::getline(list, address, ',');) {
      decision.hosts += address + " " + name + "\n";
    }
    known.insert(name);
  }
  if (known.contains(decision.hostname)) return;
  const std::string& domain = request.spec.settings.domainname;
  // `hostname -f` prints the first name of the line.
  const std::string names =
      (domain.empty() ? "" : decision.hostname + "." + domain + " ") + decision.hostname;
  if (is_private) {
    decision.name_of_address = names;
  } else {
    decision.hosts += "127.0.1.1 " + names + "\n";
  }
}

void set_name_servers(const ProgramRequest& request, ProgramDecision& decision) {
  const NetworkSettings& network = request.spec.settings.network;
  if (network.mode == NetworkMode::cluster) {
    decision.resolv_conf = task_resolv_conf(request.spec, request.machine.resolv_conf);
    decision.resolver = resolver_configuration(request.spec);
    return;
  }
  for (const std::string& server : network.dns) {
    decision.resolv_conf += "nameserver " + server + "\n";
  }
  if (!network.dns.empty()) return;
  const MachineFiles& machine = request.machine;
  const bool is_unreachable = network.mode != NetworkMode::host &&
                              machine.resolv_conf.find("nameserver 127.") != std::string::npos &&
                              !machine.outer_resolv_conf.empty();
  // The machine's file may be a link into /run, which a confined task does not see.
  const bool needs_copy =
      request.image != nullptr || (request.spec.settings.confined && !machine.resolv_conf.empty());
  if (!needs_copy && !(is_unreachable && has_private_network(network))) return;
  decision.resolv_conf = is_unreachable ? machine.outer_resolv_conf : machine.resolv_conf;
  // The file must exist, so that the image's own one does not count.
  if (decision.resolv_conf.empty()) decision.resolv_conf = "\n";
}

// Resolvers take the last value of an option.
void add_dns_options(const ProgramRequest& request, ProgramDecision& decision) {
  const std::vector<std::string>& options = request.spec.settings.network.dns_options;
  if (options.empty()) return;
  std::string& text = decision.resolv_conf;
  if (text.empty()) text = request.machine.resolv_conf;
  text += text.ends_with('\n') ? "options" : "\noptions";
  for (const std::string& option : options) text += " " + option;
  text += "\n";
}

}  // namespace

bool has_own_hostname(const TaskSettings& settings) {
  return !settings.hostname.empty() || settings.hostname_suffix != HostnameSuffix::none;
}

bool has_private_network(const NetworkSettings& network) {
  return is_private_network(network.mode);
}

bool is_isolated(const TaskSettings& settings) {
  const NetworkSettings& network = settings.network;
  return settings.confined || !settings.image.empty() || !settings.isolate.empty() ||
         settings.read_only || !settings.hostname.empty() || network.mode != NetworkMode::host ||
         !network.dns.empty() || !network.hosts.empty() || network.names ||
         !network.dns_options.empty();
}

Result<ProgramDecision> decide_program(const ProgramRequest& request) {
  ProgramDecision decision;
  decision.hostname = has_own_hostname(request.spec.settings) ? hostname_of_task(request.spec)
                                                              : request.machine.hostname;
  if (auto set = set_user(request, decision); !set) return std::move(set).error();
  if (auto set = set_command(request, decision); !set) return std::move(set).error();
  set_stop_signal(request, decision);
  set_environment(request, decision);
  set_volumes(request, decision);
  set_hosts(request, decision);
  set_name_servers(request, decision);
  add_dns_options(request, decision);
  return decision;
}

}  // namespace cluster::agentlib
