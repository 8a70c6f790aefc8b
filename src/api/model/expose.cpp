// The rules for ingress routes. The ingress writes these settings into HAProxy's configuration, so
// each text has only characters that mean nothing there.
#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "api/model/host_ports.hpp"
#include "api/model/password_cost.hpp"
#include "api/model/route_owners.hpp"
#include "api/model/service.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

constexpr std::size_t hosts_max = 100;
constexpr std::size_t groups_of_route_max = 20;
constexpr std::size_t routes_max = 100;
constexpr std::size_t route_list_max = 1000;
constexpr std::size_t tls_ca_size_max = 16 << 10;
constexpr std::size_t users_max = 1000;
constexpr std::size_t path_size_max = 200;
constexpr std::uint32_t weight_max = 1000;

constexpr std::string_view letters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

bool consists_of_letters_and(std::string_view text, std::string_view others) {
  return rules::consists_of(text, std::string(letters).append(others));
}

bool is_host_label(std::string_view label) {
  return !label.empty() && label.size() <= 63 && consists_of_letters_and(label, "-_") &&
         !label.starts_with('-') && !label.ends_with('-');
}

// "$6$SALT$HASH", as crypt(5) describes it.
bool is_password_hash(std::string_view text) {
  constexpr std::array<std::string_view, 9> methods{"$1$",  "$5$", "$6$",  "$2a$", "$2b$",
                                                    "$2y$", "$y$", "$gy$", "$7$"};
  return text.size() >= 20 && text.size() <= 250 && consists_of_letters_and(text, "$./=,") &&
         std::ranges::any_of(methods,
                             [&](std::string_view method) { return text.starts_with(method); });
}

std::string problem_of_passwords(const std::map<std::string, std::string>& auth) {
  if (auth.size() > users_max) return "expose.auth has over 1000 users";
  for (const auto& [user, hash] : auth) {
    if (user.empty() || user.size() > 64 || !consists_of_letters_and(user, "-_.@+")) {
      return "expose.auth has the user " + rules::quoted_setting(user) +
             "; a user has 1 to 64 letters, digits or . _ - @ +";
    }
    if (!is_password_hash(hash)) {
      return "expose.auth." + user +
             " is no hashed password; write what `mkpasswd` or `openssl passwd -6` prints: "
             "\"$6$...\"";
    }
    if (!password_cost(hash)) {
      return "expose.auth." + user +
             " takes so long to check, or so much memory, that logins would fail; use `openssl "
             "passwd -6`, or "
             "bcrypt with a cost of at most 17";
    }
  }
  return {};
}

bool is_decimal_up_to(std::string_view text, std::uint32_t most) {
  return rules::consists_of(text, "0123456789") && (text == "0" || !text.starts_with('0')) &&
         parse_whole_number(text, 0, most);
}

// Counts the parts between separators. Returns -1 if one of them is not valid.
int count_address_parts(std::string_view text, char separator, bool (*is_valid)(std::string_view)) {
  if (text.empty()) return 0;
  const auto parts = split(text, {&separator, 1});
  return std::ranges::all_of(parts, is_valid) ? static_cast<int>(parts.size()) : -1;
}

bool is_ipv6_group(std::string_view text) {
  return !text.empty() && text.size() <= 4 && rules::consists_of(text, "0123456789abcdefABCDEF");
}

bool is_route_owner(std::string_view text) {
  const std::string_view name = text.substr(text.find(':') + 1);
  if (text.starts_with("project:")) return is_project_name(name) && name != default_project;
  return text.starts_with("role:") && !name.empty() && name.size() <= rules::name_length_max;
}

std::string problem_of_route_list(const std::string& key, const std::vector<std::string>& list,
                                  bool (*is_valid)(std::string_view), const char* advice) {
  if (list.size() > route_list_max) return key + " has over 1000 entries";
  const auto wrong = std::ranges::find_if_not(list, is_valid);
  return wrong == list.end() ? "" : key + " has " + rules::quoted_setting(*wrong) + "; " + advice;
}

std::string problem_of_audience(const ExposeSettings& expose) {
  if (expose.groups.size() > groups_of_route_max) return "expose.groups has over 20 names";
  std::string problem = problem_of_route_list("expose.groups", expose.groups, rules::is_id,
                                              "write a name such as \"internal\"");
  if (problem.empty())
    problem =
        problem_of_route_list("expose.allow_addresses", expose.allow_addresses, is_client_network,
                              "write an address, or a network such as \"10.0.0.0/8\"");
  if (problem.empty())
    problem = problem_of_route_list(
        "expose.share_with", expose.share_with, is_route_owner,
        "write \"project:NAME\", or \"role:NAME\" for services of the default project");
  return problem;
}

std::string problem_of_instance_tls(const ExposeSettings& expose) {
  if (expose.tls_ca.empty() && expose.tls_name.empty()) return {};
  if (expose.protocol != IngressProtocol::https && expose.protocol != IngressProtocol::grpcs) {
    return "expose.protocol must be \"https\" or \"grpcs\" for tls_ca and tls_name";
  }
  if (!expose.tls_name.empty() &&
      (expose.tls_name.starts_with('*') || !is_exposed_host(expose.tls_name))) {
    return "expose.tls_name is " + rules::quoted_setting(expose.tls_name) + "; write a host name";
  }
  const bool is_pem = expose.tls_ca.find("-----BEGIN CERTIFICATE-----") != std::string::npos &&
                      expose.tls_ca.find("PRIVATE KEY") == std::string::npos;
  if (expose.tls_ca.empty() || (is_pem && expose.tls_ca.size() <= tls_ca_size_max)) return {};
  return "expose.tls_ca must be the PEM text of CA certificates, without keys and of at most 16 "
         "KiB";
}

// Turns "expose.path ..." into "expose[1].path ..." if the service has several routes.
std::string at_route(const ServiceSettings& settings, std::size_t index, std::string problem) {
  if (!settings.more_routes.empty())
    problem.insert(std::string_view("expose").size(), "[" + std::to_string(index) + "]");
  return problem;
}

std::string problem_of_route_port(const std::string& wanted, const StageSpec& stage) {
  std::string known;
  for (const PortMapping& port : stage.settings.network.ports) {
    if (port.protocol != "tcp") continue;
    if (wanted.empty() || port.name == wanted) return {};
    if (!port.name.empty()) known += (known.empty() ? "" : ", ") + port.name;
  }
  if (wanted.empty() && count_ports(stage.resources) > 0) return {};
  if (known.empty()) {
    return "expose needs a port of the service to which requests go; write network = { ports = "
           "[\"http=80\"] }";
  }
  return "expose.port is " + rules::quoted_setting(wanted) +
         "; write the name of a TCP port in network.ports: " + known;
}

}  // namespace

bool is_client_network(std::string_view text) {
  const std::size_t slash = text.find('/');
  const bool is_ipv6 = text.find(':') != text.npos;
  if (slash != text.npos && !is_decimal_up_to(text.substr(slash + 1), is_ipv6 ? 128 : 32))
    return false;
  text = text.substr(0, slash);
  if (!is_ipv6)
    return count_address_parts(
               text, '.', [](std::string_view part) { return is_decimal_up_to(part, 255); }) == 4;
  const std::size_t gap = text.find("::");
  const int before = count_address_parts(text.substr(0, gap), ':', is_ipv6_group);
  if (gap == text.npos) return before == 8;
  const int after = count_address_parts(text.substr(gap + 2), ':', is_ipv6_group);
  return before >= 0 && after >= 0 && before + after < 8;
}

bool is_exposed_host(std::string_view name) {
  if (name.starts_with("*.")) name.remove_prefix(2);
  return name.size() <= 253 && std::ranges::all_of(split(name, "."), is_host_label);
}

std::string problem_of(const ExposeSettings& expose) {
  if (std::string problem = problem_of_audience(expose); !problem.empty()) return problem;
  if (expose.tcp != 0) {
    const ExposeSettings plain{.port = expose.port,
                               .tcp = expose.tcp,
                               .groups = expose.groups,
                               .allow_addresses = expose.allow_addresses};
    if (expose == plain) return {};
    return "expose.tcp passes any connection on, so that only expose.port, groups and "
           "allow_addresses may stand beside it; "
           "leave out the other keys, or leave out tcp to publish the service by HTTP";
  }
  if (expose.hosts.size() > hosts_max) return "expose.host has over 100 names";
  for (const std::string& host : expose.hosts) {
    if (is_exposed_host(host)) continue;
    return "expose.host has " + rules::quoted_setting(host) +
           "; write the name of a host, such as \"shop.example.org\", or \"*.example.org\" for all "
           "below it";
  }
  const std::string& path = expose.path;
  if (!path.starts_with('/') || path.size() > path_size_max || path.find("//") != path.npos ||
      rules::has_step_up(path) || !consists_of_letters_and(path, "/-._~%+@:=,")) {
    return "expose.path is " + rules::quoted_setting(path) +
           "; write the beginning of a URL's path, such as \"/api\"";
  }
  if (expose.weight > weight_max) return "expose.weight is a number from 0 to 1000";
  if (std::string problem = problem_of_instance_tls(expose); !problem.empty()) return problem;
  return problem_of_passwords(expose.auth);
}

std::string problem_of_routes(const ServiceSettings& settings) {
  if (!settings.expose && !settings.more_routes.empty())
    return "more_routes needs expose, which is the first route";
  const std::vector<ExposeSettings> routes = ingress_routes(settings);
  if (routes.size() > routes_max) return "expose has over 100 routes";
  std::map<std::string, std::set<std::size_t>> users;
  for (std::size_t i = 0; i < routes.size(); ++i) {
    if (std::string problem = problem_of(routes[i]); !problem.empty())
      return at_route(settings, i, std::move(problem));
    std::set<std::size_t> earlier;
    for (const std::string& key : claim_keys(routes[i])) {
      earlier.insert(users[key].begin(), users[key].end());
      users[key].insert(i);
    }
    for (const std::size_t other : earlier) {
      if (other == i || !routes_meet(routes[i], routes[other])) continue;
      return at_route(
          settings, i,
          "expose has the same address as an earlier route; change its host, path, tcp or groups");
    }
  }
  return {};
}

std::string problem_of_exposed_port(const ServiceSettings& settings, const StageSpec& stage) {
  const std::vector<ExposeSettings> routes = ingress_routes(settings);
  for (std::size_t i = 0; i < routes.size(); ++i) {
    std::string problem = problem_of_route_port(routes[i].port, stage);
    if (!problem.empty()) return at_route(settings, i, std::move(problem));
  }
  return {};
}

bool is_private_port(const StageSpec& stage, std::uint16_t machine_port,
                     const PortMapping& mapping) {
  // The ports in definitions of Marathon and ECS are ports of the host.
  const auto& environment = stage.command.environment;
  if (environment.contains("MARATHON_APP_ID") || environment.contains("ECS_TASK_DEFINITION") ||
      !stage.settings.allow_from.empty())
    return false;
  const auto publishes = [&](const PublishedPort& one) {
    return one.target == mapping.port && one.protocol == mapping.protocol &&
           (one.address.empty() || one.address == "0.0.0.0");
  };
  // The stage's resources contain each `host_port`.
  return std::ranges::count(first_ports(stage.resources, UINT16_MAX), machine_port) == 0 &&
         std::ranges::none_of(stage.settings.network.publish, publishes);
}

std::string served_ports_of(const TaskSettings& settings, const Resources& resources,
                            const std::vector<ExposeSettings>& routes) {
  const NetworkSettings& network = settings.network;
  if (network.mode == NetworkMode::none || !settings.executor.empty()) return {};
  const bool is_private = is_private_network(network.mode);
  std::set<std::uint16_t> ports;
  // Without a match, the index is that of the first port that only the resources have.
  const auto add_at = [&](std::vector<PortMapping>::const_iterator mapping) {
    const auto index = static_cast<std::uint16_t>(mapping - network.ports.begin());
    ports.insert(port_of({.port_index = index}, network, resources));
  };
  for (const ExposeSettings& route : routes) {
    add_at(std::ranges::find_if(network.ports, [&](const PortMapping& one) {
      return one.protocol == "tcp" && (route.port.empty() || one.name == route.port);
    }));
  }
  for (const PublishedPort& port : network.publish) {
    if (port.protocol == "tcp") ports.insert(port.target);
  }
  for (auto one = network.ports.begin(); one != network.ports.end(); ++one) {
    if (is_private && one->protocol == "tcp" && one->host_port != 0) add_at(one);
  }
  // Further declared ports may be on loopback on purpose, as for a sidecar.
  const auto first = std::ranges::find(network.ports, "tcp", &PortMapping::protocol);
  if (ports.empty() && first != network.ports.end() && (is_private || service_port_of(*first) != 0))
    add_at(first);
  for (const HealthCheck& check : settings.checks) {
    if (check.kind != CheckKind::command) ports.erase(port_of(check, network, resources));
  }
  ports.erase(0);
  std::string text;
  for (const std::uint16_t port : ports)
    text += (text.empty() ? "" : " ") + std::to_string(port) + "/tcp";
  return text;
}

std::vector<ExposeSettings> ingress_routes(const ServiceSettings& settings) {
  if (!settings.expose) return {};
  std::vector<ExposeSettings> routes{*settings.expose};
  routes.insert(routes.end(), settings.more_routes.begin(), settings.more_routes.end());
  return routes;
}

std::vector<ExposeSettings> ingress_routes(const ServiceRecord& service) {
  const bool is_first = service.current == 0 && service.deployment;
  const ServiceVersion* version =
      find_version(service, is_first ? service.deployment->to : service.current);
  return version == nullptr ? std::vector<ExposeSettings>() : ingress_routes(version->settings);
}

void add_ingress_route(ServiceSettings& settings, ExposeSettings route) {
  if (settings.expose) {
    settings.more_routes.push_back(std::move(route));
  } else {
    settings.expose = std::move(route);
  }
}

std::vector<std::string> ingress_groups(const std::vector<std::string>& groups) {
  return groups.empty() ? std::vector<std::string>{"default"} : groups;
}

bool have_common_group(const std::vector<std::string>& a, const std::vector<std::string>& b) {
  const std::vector<std::string> groups = ingress_groups(a);
  return std::ranges::find_first_of(groups, ingress_groups(b)) != groups.end();
}

bool routes_meet(const ExposeSettings& a, const ExposeSettings& b) {
  return route_prefix(a.path) == route_prefix(b.path) && have_common_group(a.groups, b.groups);
}

}  // namespace cluster
