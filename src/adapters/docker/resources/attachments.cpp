#include "adapters/docker/resources/attachments.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

constexpr std::size_t dns_label_size_max = 63;
constexpr std::size_t exposed_ports_max = 32;  // Each reserves a port of the agent.

// The underscore gives the segment its own names (docs/applications/discovery.md, "Aliases").
std::string segment_of(const NetworkAttachment& network) {
  const std::string& name = network.name;
  const bool is_label = name.size() < dns_label_size_max && name.find_first_of(". ") == name.npos &&
                        name == lower_case(name);
  return "_" + (is_label ? name : network.id.substr(0, 12));
}

// Docker accepts names that DNS cannot carry, and never resolves them.
bool fits_dns(const std::string& name) {
  if (!is_object_name(name)) return false;
  for (std::size_t begin = 0, end = 0; end < name.size(); begin = end + 1) {
    end = std::min(name.find('.', begin), name.size());
    if (end == begin || end - begin > dns_label_size_max) return false;
  }
  return true;
}

void join_segment(const NetworkAttachment& attachment, NetworkSettings& network) {
  const std::string segment = segment_of(attachment);
  if (std::ranges::count(network.segments, segment) == 0) network.segments.push_back(segment);
  const auto add = [&](const std::string& alias, bool is_headless) {
    const std::string name = lower_case(alias) + "." + segment;
    if (fits_dns(name) && std::ranges::count(network.aliases, name, &ServiceAlias::name) == 0)
      network.aliases.push_back({.name = name, .headless = is_headless});
  };
  for (const std::string& alias : attachment.aliases) add(alias, false);
  for (const std::string& alias : attachment.headless_aliases) add(alias, true);
}

std::optional<PortMapping> read_port_key(ObjectReader& in, const std::string& key) {
  const std::size_t slash = key.find('/');
  const std::string protocol = slash == key.npos ? "tcp" : lower_case(key.substr(slash + 1));
  const auto port = parse_whole_number(key.substr(0, slash), 1, UINT16_MAX);
  if (port && (protocol == "tcp" || protocol == "udp"))
    return PortMapping{.port = static_cast<std::uint16_t>(*port), .protocol = protocol};
  in.findings().push_back({in.place(), "has " + key + "; write a port such as 80/tcp or 53/udp"});
  return std::nullopt;
}

void read_port_binding(ObjectReader& in, const PortMapping& target, NetworkSettings& network,
                       std::vector<HostPortRange>& ranges) {
  std::string address = in.text("HostIp");
  const std::string text = in.text("HostPort");
  const auto port =
      parse_whole_number(text.empty() ? "0" : text.substr(0, text.find('-')), 0, UINT16_MAX);
  const auto last =
      text.empty() ? port : parse_whole_number(text.substr(text.find('-') + 1), 0, UINT16_MAX);
  if (!port || !last || *last < *port)
    return in.fatal("HostPort", "is " + text + "; write a number up to 65535, or a range");
  if (address.find(':') != address.npos)
    return in.note("HostIp", "is not published, because it is an IPv6 address");
  PublishedPort published{.address = address,
                          .port = static_cast<std::uint16_t>(*port),
                          .target = target.port,
                          .protocol = target.protocol};
  if (*last > *port) {
    HostPortRange range{published, static_cast<std::uint16_t>(*last)};
    range.first = published = first_unused_port(range, network.publish).value_or(published);
    ranges.push_back(range);
  }
  if (std::ranges::count(network.publish, published) == 0) network.publish.push_back(published);
}

void bind_published_ports(const std::vector<NetworkAttachment>& attachments,
                          NetworkSettings& network) {
  for (PublishedPort& port : std::exchange(network.publish, {})) {
    for (const NetworkAttachment& one : attachments) {
      if (port.address.empty()) port.address = one.binding;
    }
    if (port.address == "0.0.0.0") port.address.clear();
    if (std::ranges::count(network.publish, port) == 0) network.publish.push_back(port);
  }
}

}  // namespace

Result<void> attach_networks(const std::vector<NetworkAttachment>& attachments, JobSpec& job) {
  StageSpec& stage = job.stages.front();
  NetworkSettings& network = stage.settings.network;
  for (const NetworkAttachment& one : attachments) {
    if (one.name != "host" && one.name != "none") continue;
    if (attachments.size() > 1)
      return Error{Errc::invalid_argument,
                   "the network " + one.name + " cannot be combined with others"};
    NetworkSettings plain{.mode = one.name == "host" ? NetworkMode::host : NetworkMode::none,
                          .dns = network.dns,
                          .hosts = network.hosts};
    plain.dns_options = network.dns_options;
    if (one.name == "host" && (!network.search.empty() || !network.mac_address.empty()))
      return Error{Errc::invalid_argument,
                   "the network host has the DNS search domains and the MAC address of its "
                   "machine; remove these options"};
    for (auto& [name, address] : plain.hosts) {
      if (address == "host-gateway") address = "127.0.0.1";
    }
    network = std::move(plain);
    if (one.name == "host") job.host_network_stages = {stage.name.empty() ? "main" : stage.name};
    return {};
  }
  if (attachments.empty()) return attach_networks({{.name = "none"}}, job);
  network.mode = NetworkMode::cluster;
  for (const NetworkAttachment& one : attachments) {
    if (!one.is_isolated) join_segment(one, network);
  }
  if (network.segments.empty()) network.segments = {"alone-" + sha256_hex(job.name).substr(0, 24)};
  bind_published_ports(attachments, network);
  network.internal = std::ranges::all_of(attachments, &NetworkAttachment::is_internal);
  if (network.internal) network.publish.clear();  // Docker does not publish these either.
  return {};
}

std::optional<PublishedPort> first_unused_port(const HostPortRange& range,
                                               const std::vector<PublishedPort>& used) {
  std::vector<bool> is_used(UINT16_MAX + 1);
  PublishedPort port = range.first;
  for (const PublishedPort& other : used) {
    port.port = other.port;
    if (ports_overlap(port, other)) is_used[other.port] = true;
  }
  for (std::size_t number = range.first.port; number <= range.last; ++number) {
    port.port = static_cast<std::uint16_t>(number);
    if (!is_used[number]) return port;
  }
  return std::nullopt;
}

std::vector<HostPortRange> read_port_bindings(ObjectReader& config, ObjectReader& host_config,
                                              NetworkSettings& network) {
  std::vector<HostPortRange> ranges;
  ObjectReader bindings(host_config, "PortBindings");
  if (const Json* all = host_config.take("PortBindings")) {
    for (const auto& entry : all->items()) {
      const auto target = read_port_key(bindings, entry.key());
      if (!target) continue;
      bindings.each(entry.key(), [&](const Json& item, const std::string& place) {
        ObjectReader in(item, place, config.findings());
        read_port_binding(in, *target, network, ranges);
      });
    }
  }
  const bool publishes_all = host_config.truth("PublishAllPorts", false);
  ObjectReader exposed(config, "ExposedPorts");
  if (exposed.is_missing()) return ranges;
  for (const auto& entry : config.take("ExposedPorts")->items()) {
    const auto port = read_port_key(exposed, entry.key());
    if (!port) continue;
    // Agents without root forward only the ports that they know.
    if (network.ports.size() < exposed_ports_max && std::ranges::count(network.ports, *port) == 0)
      network.ports.push_back(*port);
    const auto is_same = [&](const PublishedPort& one) {
      return one.target == port->port && one.protocol == port->protocol;
    };
    if (publishes_all && std::ranges::none_of(network.publish, is_same))
      network.publish.push_back({.target = port->port, .protocol = port->protocol});
  }
  return ranges;
}

}  // namespace cluster::docker
