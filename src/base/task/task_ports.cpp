#include "base/task/task_ports.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace cluster {
namespace {

const Ranges& ports_of(const Resources& resources) {
  static const Ranges none;
  const auto found = resources.values().find("ports");
  if (found == resources.values().end()) return none;
  const auto* ranges = std::get_if<Ranges>(&found->second);
  return ranges ? *ranges : none;
}

bool has_port(const Resources& resources, std::uint64_t port) {
  return std::ranges::any_of(ports_of(resources), [port](const Interval& range) {
    return port >= range.first && port < range.end;
  });
}

std::string problem_of_host_ports(const NetworkSettings& network, const Resources& resources) {
  std::set<std::pair<std::uint16_t, std::string>> seen;
  for (std::size_t i = 0; i < network.ports.size(); ++i) {
    const PortMapping& port = network.ports[i];
    if (port.host_port == 0) continue;
    const std::string start =
        "network.ports[" + std::to_string(i) + "].host_port is " + std::to_string(port.host_port);
    if (!has_port(resources, port.host_port)) return start + "; add it to the resource `ports`";
    if (!seen.emplace(port.host_port, port.protocol).second)
      return start + " like that of another port";
  }
  return {};
}

}  // namespace

std::uint64_t count_ports(const Resources& resources) {
  std::uint64_t count = 0;
  for (const Interval& range : ports_of(resources)) count += range.end - range.first;
  return count;
}

std::vector<std::uint64_t> first_ports(const Resources& resources, std::size_t count_max) {
  std::vector<std::uint64_t> ports;
  for (const Interval& range : ports_of(resources)) {
    for (auto port = range.first; port < range.end && ports.size() < count_max; ++port) {
      ports.push_back(port);
    }
  }
  return ports;
}

std::vector<std::uint64_t> mapped_ports(const Resources& resources, const NetworkSettings& network,
                                        std::size_t count_max) {
  std::vector<std::uint64_t> ports = first_ports(resources, count_max + network.ports.size());
  const std::size_t count = std::min(ports.size(), count_max);
  for (const PortMapping& mapping : network.ports) {
    if (mapping.host_port != 0) std::erase(ports, mapping.host_port);
  }
  for (std::size_t i = 0; i < network.ports.size() && i <= ports.size(); ++i) {
    const std::uint16_t port = network.ports[i].host_port;
    if (port != 0 && has_port(resources, port))
      ports.insert(ports.begin() + static_cast<std::ptrdiff_t>(i), port);
  }
  ports.resize(std::min(ports.size(), count));
  return ports;
}

void add_host_ports(const NetworkSettings& network, Resources& resources) {
  for (const PortMapping& mapping : network.ports) {
    if (mapping.host_port == 0 || has_port(resources, mapping.host_port)) continue;
    Resources port;
    port.set("ports", Ranges{{mapping.host_port, mapping.host_port + std::uint64_t{1}}});
    if (resources.compatible(port)) resources += port;
  }
}

std::optional<Resources> with_mapped_ports(const Resources& own, const NetworkSettings& network,
                                           const Resources& free) {
  const std::uint64_t known = count_ports(own);
  if (network.ports.size() <= known) return own;
  std::uint64_t missing = network.ports.size() - known;
  Ranges taken;
  const Ranges rest = known == 0 ? ports_of(free) : ports_of(free - own);
  for (const Interval& range : rest) {
    const std::uint64_t some = std::min(missing, range.end - range.first);
    if (some > 0) taken.push_back({range.first, range.first + some});
    missing -= some;
  }
  if (missing > 0) return std::nullopt;
  Resources ports;
  ports.set("ports", std::move(taken));
  return own + ports;
}

std::vector<PublishedPort> published_ports_of(const std::string& service,
                                              const NetworkSettings& network) {
  std::vector<PublishedPort> ports = network.publish;
  // Users rely on the derived ports, so this hash (FNV-1a) must never change.
  std::uint32_t hash = 2166136261u;
  for (const char c : service) hash = (hash ^ static_cast<unsigned char>(c)) * 16777619u;
  for (PublishedPort& port : ports) {
    if (port.address == "0.0.0.0") port.address.clear();
    for (std::uint32_t number = hash + port.target; port.port == 0 && ports.size() <= 10000;
         ++number) {
      const auto derived = static_cast<std::uint16_t>(20000 + number % 10000);
      if (std::ranges::count(ports, derived, &PublishedPort::port) == 0) port.port = derived;
    }
  }
  return ports;
}

std::string published_port_text(const PublishedPort& port) {
  return (port.address.empty() ? "" : port.address + ":") + std::to_string(port.port) + "/" +
         port.protocol;
}

bool ports_overlap(const PublishedPort& one, const PublishedPort& other) {
  const auto is_any = [](const std::string& address) {
    return address.empty() || address == "0.0.0.0";
  };
  return one.port == other.port && one.protocol == other.protocol &&
         (one.address == other.address || is_any(one.address) || is_any(other.address));
}

std::uint16_t port_of(const HealthCheck& check, const NetworkSettings& network,
                      const Resources& resources) {
  if (check.port != 0) return check.port;
  const std::size_t index = check.port_index;
  const bool is_private = is_private_network(network.mode);
  if (is_private && index < network.ports.size() && network.ports[index].port != 0) {
    return network.ports[index].port;
  }
  const std::vector<std::uint64_t> ports = mapped_ports(resources, network, index + 1);
  return index < ports.size() ? static_cast<std::uint16_t>(ports[index]) : std::uint16_t{0};
}

std::string problem_of_check_ports(const TaskSettings& settings, const Resources& resources) {
  const std::uint64_t known =
      std::max<std::uint64_t>(settings.network.ports.size(), count_ports(resources));
  const auto problem_of = [&](const std::string& place, const std::vector<HealthCheck>& checks) {
    for (std::size_t i = 0; i < checks.size(); ++i) {
      const HealthCheck& check = checks[i];
      if (check.kind == CheckKind::command || check.port != 0 || check.port_index < known) continue;
      const std::string at = place + "checks[" + std::to_string(i) + "]";
      if (known == 0) return at + ".port is missing, and the task has no port";
      return at + ".port_index is " + std::to_string(check.port_index) +
             "; the task's ports are 0 to " + std::to_string(known - 1);
    }
    return std::string();
  };
  std::string problem = problem_of_host_ports(settings.network, resources);
  if (problem.empty()) problem = problem_of("", settings.checks);
  for (std::size_t i = 0; i < settings.containers.size() && problem.empty(); ++i) {
    problem = problem_of("containers[" + std::to_string(i) + "].", settings.containers[i].checks);
  }
  return problem;
}

}  // namespace cluster
