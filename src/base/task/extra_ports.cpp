#include "base/task/extra_ports.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/task/task_ports.hpp"
#include "base/text/parse.hpp"

namespace cluster {

Resources with_spare_ports(const TaskSettings& settings, const Resources& need,
                           const Resources& free, std::uint64_t reserve) {
  constexpr std::uint64_t exposed_ports_max = 8;
  const std::uint64_t available = count_ports(free);
  std::uint64_t wanted = settings.network.ports.size() + extra_ports(settings.network, {}).size();
  if (!settings.image.empty() && available > wanted + reserve)
    wanted += std::min(exposed_ports_max, available - wanted - reserve);
  NetworkSettings all;
  all.ports.resize(std::min(wanted, available));
  // The highest ports are the least likely to be published by a service that is deployed later.
  const std::vector<std::uint64_t> ports = first_ports(free, UINT16_MAX);
  Resources highest = free;
  if (!all.ports.empty() && all.ports.size() < ports.size()) {
    Resources lower;
    lower.set("ports", Ranges{{ports.front(), ports[ports.size() - all.ports.size()]}});
    highest = free - lower;
  }
  return with_mapped_ports(need, all, highest).value_or(need);
}

std::vector<PortMapping> extra_ports(const NetworkSettings& network, std::string_view exposed) {
  std::set<std::pair<std::uint16_t, std::string>> known;
  for (const PortMapping& port : network.ports) known.emplace(port.port, port.protocol);
  std::vector<PortMapping> ports;
  const auto add = [&](std::uint16_t port, const std::string& protocol) {
    if (port == 0 || !known.emplace(port, protocol).second) return;
    ports.push_back({.port = port, .protocol = protocol});
  };
  for (const PublishedPort& port : network.publish) {
    add(port.target != 0 ? port.target : port.port, port.protocol);
  }
  for (const ServiceAlias& alias : network.aliases) {
    for (const ServiceAliasPort& port : alias.ports) {
      add(port.target != 0 ? port.target : port.port, port.protocol);
    }
  }
  for (const PortMapping& port : parse_extra_ports(exposed)) add(port.port, port.protocol);
  return ports;
}

std::string extra_ports_text(const std::vector<PortMapping>& ports) {
  std::string text;
  for (const PortMapping& port : ports) {
    if (!text.empty()) text += ' ';
    text += std::to_string(port.port) + "/" + port.protocol;
  }
  return text;
}

std::vector<PortMapping> parse_extra_ports(std::string_view text) {
  std::vector<PortMapping> ports;
  for (std::string_view rest : split(text, " ")) {
    const std::uint16_t port = take_number<std::uint16_t>(rest).value_or(0);
    if (port == 0 || !(rest.empty() || rest == "/tcp" || rest == "/udp")) continue;
    ports.push_back({.port = port, .protocol = rest == "/udp" ? "udp" : "tcp"});
  }
  return ports;
}

}  // namespace cluster
