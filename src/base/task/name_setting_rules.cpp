// Checks the aliases, published ports and DNS settings of a task.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::rules {
namespace {

bool all_labels(std::string_view name, bool (*is_valid)(std::string_view)) {
  return std::ranges::all_of(split(name, "."), is_valid);
}

bool is_dns_name(std::string_view name) {
  return is_id(name) && name.size() <= 253 &&
         all_labels(name, [](std::string_view one) { return !one.empty() && one.size() <= 63; });
}

bool is_dotted_quad(std::string_view text) {
  return std::ranges::count(text, '.') == 3 && all_labels(text, [](std::string_view one) {
           if (one.empty() || one.size() > 3 || !consists_of(one, "0123456789")) return false;
           return one == "0" || (one.front() != '0' && (one.size() < 3 || one <= "255"));
         });
}

std::string problem_of_transport(const std::string& place, const std::string& protocol) {
  if (protocol == "tcp" || protocol == "udp") return {};
  return place + ".protocol is " + quoted_setting(protocol) + "; write \"tcp\" or \"udp\"";
}

std::string problem_of_alias(const std::string& place, const ServiceAlias& alias) {
  if (!is_dns_name(alias.name) || lower_case(alias.name) == "localhost") {
    return place + " is " + quoted_setting(alias.name) +
           "; write a host name such as \"db\" or \"db.internal\"";
  }
  if (alias.ports.size() > 100) return place + " has more than 100 ports";
  std::set<std::pair<std::uint16_t, std::string>> seen;
  return problem_of_items(
      place + ".ports", alias.ports, [&](const std::string& at, const ServiceAliasPort& port) {
        if (port.port == 0) return at + ".port is missing; write the port that clients use";
        if (!seen.emplace(port.port, port.protocol).second) {
          return at + " repeats port " + std::to_string(port.port);
        }
        if (!port.name.empty() && !is_dns_name(port.name)) {
          return at + ".name is " + quoted_setting(port.name) + "; write a word such as \"http\"";
        }
        return problem_of_transport(at, port.protocol);
      });
}

std::string problem_of_published(const NetworkSettings& network) {
  return problem_of_items(
      "network.publish", network.publish, [&](const std::string& at, const PublishedPort& port) {
        if (port.target == 0) {
          return at + ".target is missing; write the port that the task listens on";
        }
        if (!port.address.empty() && !is_dotted_quad(port.address)) {
          return at + ".address is " + quoted_setting(port.address) +
                 "; write an IPv4 address such as \"127.0.0.1\"";
        }
        const auto overlaps = [&](const PublishedPort& other) {
          return ports_overlap(port, other) && (port.port != 0 || port.target == other.target);
        };
        if (std::any_of(network.publish.data(), &port, overlaps)) {
          return at + " repeats port " + published_port_text(port);
        }
        return problem_of_transport(at, port.protocol);
      });
}

bool is_unicast_mac(const std::string& text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::string_view allowed = i % 3 == 2 ? ":" : i == 1 ? "02468ace" : "0123456789abcdef";
    if (allowed.find(text[i]) == allowed.npos) return false;
  }
  return text.size() == 17 && text != "00:00:00:00:00:00";
}

}  // namespace

std::string problem_of_service_names(const NetworkSettings& network) {
  const bool has_gateway = std::ranges::any_of(
      network.hosts, [](const auto& host) { return host.second == host_gateway; });
  for (const auto& [key, is_set] :
       {std::pair("aliases", !network.aliases.empty()), std::pair("links", !network.links.empty()),
        std::pair("mac_address", !network.mac_address.empty()),
        std::pair("publish", !network.publish.empty()),
        std::pair("search", !network.search.empty()),
        std::pair("route_unready", network.route_unready),
        std::pair("hosts with \"host-gateway\"", has_gateway)}) {
    if (is_set && network.mode != NetworkMode::cluster) {
      return "network." + std::string(key) + " needs network.mode = \"cluster\"";
    }
  }
  if (network.aliases.size() > 100) return "network.aliases has more than 100 names";
  if (network.publish.size() > 1000) return "network.publish has more than 1000 ports";
  for (const std::string& domain : network.search) {
    if (is_dns_name(domain)) continue;
    return "network.search has " + quoted_setting(domain) +
           "; write domains such as \"example.org\"";
  }
  if (!network.mac_address.empty() && !is_unicast_mac(lower_case(network.mac_address))) {
    return "network.mac_address is " + quoted_setting(network.mac_address) +
           "; write a unicast address such as \"02:42:ac:11:00:02\"";
  }
  if (network.links.size() > 100) return "network.links has more than 100 names";
  for (const auto& [name, target] : network.links) {
    if (is_dns_name(name) && is_dns_name(target)) continue;
    return "network.links has " + quoted_setting(name + "=" + target) +
           "; write DNS names, such as database = \"db\"";
  }
  std::set<std::string> names;
  for (const ServiceAlias& alias : network.aliases) {
    if (names.insert(lower_case(alias.name)).second) continue;
    return "network.aliases has " + quoted_setting(alias.name) + " twice";
  }
  const std::string problem =
      problem_of_items("network.aliases", network.aliases, problem_of_alias);
  return problem.empty() ? problem_of_published(network) : problem;
}

}  // namespace cluster::rules
