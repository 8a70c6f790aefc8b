#include "agentlib/container/task_dns.hpp"

#include <algorithm>
#include <cstdint>
#include <sstream>

#include "api/model/agent_network.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {
namespace {

// True for the containers of Docker's API and of Compose, whose names neither wait for readiness
// nor map ports. So their own address can stand for the virtual one.
bool has_direct_names(const TaskSettings& settings) {
  const NetworkSettings& network = settings.network;
  const auto has_ports = [](const ServiceAlias& alias) { return !alias.ports.empty(); };
  const auto is_mapped = [](const PortMapping& port) { return port.service_port != 0; };
  return settings.own_system_files && network.route_unready &&
         std::ranges::none_of(network.aliases, has_ports) &&
         std::ranges::none_of(network.ports, is_mapped);
}

std::string direct_name_lines(const TaskSpec& task) {
  const TaskSettings& settings = task.settings;
  std::string text = "direct\n";
  const auto add = [&](std::string_view name) {
    if (name.find('\n') == name.npos) text += "name " + lower_case(name) + "\n";
  };
  for (const ServiceAlias& alias : settings.network.aliases) add(alias.name);
  const auto service = task.command.environment.find("CLUSTER_SERVICE");
  if (service == task.command.environment.end()) return text;
  add(unqualified_name(service->second));
  if (task.job && settings.hostname_suffix == HostnameSuffix::index && !settings.project.empty())
    add(settings.project + "-" + settings.hostname + "-" + std::to_string(task.job->index + 1));
  return text;
}

}  // namespace

std::string task_resolv_conf(const TaskSpec& task, std::string_view of_machine) {
  const TaskSettings& settings = task.settings;
  std::string domains;
  std::string options;
  std::istringstream lines{std::string(of_machine)};
  for (std::string key, rest; lines >> key && std::getline(lines, rest);) {
    if (key == "search" || key == "domain") domains = rest;
    if (key == "options") options += key + rest + "\n";
  }
  if (!settings.network.search.empty()) domains.clear();
  // A pod's namespace precedes the project, whose name may be that of another namespace.
  std::string namespaces;
  for (const std::string& domain : settings.network.search) {
    (domain.ends_with(".svc.cluster.local") ? namespaces : domains) += " " + domain;
  }
  const std::string project(settings.project.empty() ? default_project : settings.project);
  // With more dots, "example.com" would first mean the service "example" of the project "com".
  return "nameserver " + std::string(resolver_address) + "\nsearch" + namespaces + " " + project +
         ".svc.cluster.local svc.cluster.local" + domains + "\n" + options + "options ndots:1\n";
}

std::string resolver_configuration(const TaskSpec& task) {
  const TaskSettings& settings = task.settings;
  std::string text = "project " + settings.project + "\n";
  if (settings.network.internal) text += "internal\n";
  for (const std::string& segment : settings.network.segments) {
    text += "segment " + lower_case(segment) + "\n";
  }
  for (const auto& [name, target] : settings.network.links) {
    text += "link " + lower_case(name + "=" + target) + "\n";
  }
  if (task.id) text += "task " + task.id.value() + "\n";
  for (const std::string& server : settings.network.dns) {
    if (server != resolver_address) text += "nameserver " + server + "\n";
  }
  for (const std::string& option : settings.network.dns_options) {
    if (option.starts_with("timeout:"))
      text += "options " + option.substr(0, option.find('\n')) + "\n";
  }
  if (has_direct_names(settings)) text += direct_name_lines(task);
  // Members of a database listen on the address of their own name. The agent does not know whether
  // the service is ordered.
  const auto& variables = task.command.environment;
  const auto service = variables.find("CLUSTER_SERVICE");
  const auto index = variables.find("CLUSTER_INDEX");
  if (service == variables.end() || index == variables.end()) return text;
  const std::string name = lower_case(unqualified_name(service->second));
  const std::string own = "own " + name + "-" + index->second;
  if (own.find('\n') != own.npos) return text;
  text += own + "." + name + "\n";
  for (const ServiceAlias& alias : settings.network.aliases) {
    text += own + "." + lower_case(alias.name) + "\n";
  }
  return text;
}

std::string host_gateway_of(const TaskSpec& task, bool is_root) {
  if (!is_root) return rootless_host_gateway;
  if (const auto label = task.labels.find(task_address_label); label != task.labels.end()) {
    std::istringstream text(label->second);  // "10.112.7.5/24"
    std::uint32_t address = 0;
    std::uint32_t number = 0;
    for (char separator = 0; text >> number >> separator;) address = address << 8 | number;
    return task_address_text((address & ~(UINT32_MAX >> number % 32)) + 1);
  }
  return "10.87.0.1";
}

}  // namespace cluster::agentlib
