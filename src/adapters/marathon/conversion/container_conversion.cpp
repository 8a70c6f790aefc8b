// The image, the volumes, the downloads and the network of an app.
#include <algorithm>
#include <array>
#include <cctype>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "adapters/container/option_findings.hpp"
#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "adapters/mesos/fetching.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::marathon {
namespace {

constexpr std::uint32_t port_max = std::numeric_limits<std::uint16_t>::max();

// The sandbox of a task with an image, as the task sees it.
constexpr const char* mounted_sandbox = "/sandbox/";

// "./data/" -> "data"
std::string relative_path(std::string path) {
  while (path.starts_with("./")) path.erase(0, 2);
  while (path.ends_with('/')) path.pop_back();
  return path;
}

class VolumeReader {
 public:
  explicit VolumeReader(Conversion& to) : to_(to), settings_(to.stage.settings) {}

  void read(const Json& item, const std::string& place) {
    FieldReader<volume_fields> volume(item, place, to_.findings);
    const std::string path = volume.text("containerPath");
    VolumeMount mount{.target = path};
    if (!path.starts_with('/')) {  // It is a path in the sandbox.
      mount.target = (settings_.image.empty() ? "/" : mounted_sandbox) + relative_path(path);
    }
    const std::string mode = volume.text("mode", "RW");
    if (mode != "RW" && mode != "RO") volume.fatal("mode", "is RW or RO");
    mount.read_only = mode == "RO";
    const std::string host_path = volume.text("hostPath");
    const std::string secret = volume.text("secret");
    if (settings_.image.empty() && secret.empty() && path.starts_with('/') && path != host_path)
      volume.refuse("containerPath", "needs an image, or must be relative to the sandbox");
    if (!secret.empty()) {
      const auto known = to_.secrets.find(secret);
      if (known == to_.secrets.end()) return volume.fatal("secret", "names no entry of secrets");
      settings_.secrets.push_back({.name = known->second, .file = mount.target});
    } else if (volume.has("persistent")) {
      FieldReader<persistent_fields> its(volume, "persistent");
      if (its.number("size", 0) > 0) its.note("size", "has no effect: volumes have no limit");
      if (its.text("type", "root") != "root") its.refuse("type", "is root");
      mount.kind = VolumeKind::persistent;
      // The name follows the path as it is written, because the data is found by it.
      mount.source = to_.service + "." + port_name(path.substr(path.starts_with('/') ? 1 : 0));
      to_.has_persistent_volume = true;
      if (!path.starts_with('/')) persistent_.emplace(relative_path(path), mount.target);
      settings_.volumes.push_back(std::move(mount));
    } else if (volume.take("external") != nullptr) {
      volume.fatal("external", "is a volume of another storage system, which is not supported");
    } else if (host_path.empty()) {
      volume.fatal("hostPath", "is missing");
    } else {
      mount.kind = host_path.starts_with('/') ? VolumeKind::host : VolumeKind::sandbox;
      mount.source = host_path;
      settings_.volumes.push_back(std::move(mount));
    }
  }

  // Marathon gives a persistent volume a path in the sandbox, and a second volume leads from that
  // path to the one where a container expects its data. Here the persistent volume appears there.
  void join_paths() {
    auto& volumes = settings_.volumes;
    for (VolumeMount& volume : volumes) {
      const auto meant = persistent_.find(relative_path(volume.source));
      if (volume.kind != VolumeKind::sandbox || meant == persistent_.end()) continue;
      const auto found = std::ranges::find_if(volumes, [&](const VolumeMount& one) {
        return one.kind == VolumeKind::persistent && one.target == meant->second;
      });
      if (found == volumes.end()) continue;
      volume.kind = VolumeKind::persistent;
      volume.source = found->source;
      replaced_.insert(meant->second);
    }
    std::erase_if(volumes, [&](const VolumeMount& one) { return replaced_.contains(one.target); });
  }

 private:
  Conversion& to_;
  TaskSettings& settings_;
  std::map<std::string, std::string> persistent_;  // Paths in the sandbox -> targets.
  std::set<std::string> replaced_;
};

// Reads "ipAddress", which versions before 1.5 had instead of networks.
void read_address(FieldReader<app_fields>& app, Conversion& to) {
  FieldReader<address_fields> address(app, "ipAddress");
  NetworkSettings& network = to.stage.settings.network;
  network.mode = NetworkMode::cni;
  network.name = address.text("networkName");
  if (network.name.empty()) address.fatal("networkName", "is missing; name the network");
  FieldReader<discovery_fields> discovery(address, "discovery");
  discovery.each("ports", [&](const Json& item, const std::string& place) {
    FieldReader<discovered_port_fields> port(item, place, to.findings);
    network.ports.push_back({.name = port_name(port.text("name")),
                             .port = static_cast<std::uint16_t>(port.whole("number", 0, port_max)),
                             .protocol = port.text("protocol") == "udp" ? "udp" : "tcp"});
    read_client_port(port, 0, to);
    to.machine_ports.push_back(0);
  });
}

void choose_mode(FieldReader<app_fields>& app, FieldReader<docker_fields>& docker, Conversion& to) {
  NetworkSettings& network = to.stage.settings.network;
  const std::string old = upper_case(docker.text("network"));  // Versions before 1.5 have it.
  if (!old.empty() && !has_word("HOST BRIDGE USER NONE", old))
    docker.fatal("network", "is HOST, BRIDGE, USER or NONE");
  if (old == "BRIDGE") network.mode = NetworkMode::bridge;
  if (old == "NONE") network.mode = NetworkMode::none;
  const Json* address = app.take("ipAddress");
  if (address != nullptr && *address != Json::object()) read_address(app, to);
  if (old == "USER" && network.name.empty()) {
    docker.fatal("network", "is USER; name the network in networks");
  }
  std::size_t count = 0;
  app.each("networks", [&](const Json& item, const std::string& place) {
    FieldReader<network_fields> one(item, place, to.findings);
    const std::string mode = one.text("mode", "container");
    network.name = one.text("name");
    if (mode == "host") {
      network.mode = NetworkMode::host;
    } else if (mode == "container/bridge") {
      network.mode = NetworkMode::bridge;
    } else if (mode == "container") {
      network.mode = NetworkMode::cni;
      if (network.name.empty()) one.fatal("name", "is missing");
    } else {
      one.fatal("mode", "is host, container or container/bridge");
    }
    if (network.mode != NetworkMode::cni) network.name.clear();
    if (++count == 2) to.findings.push_back({place, "is a second network; a task has one"});
  });
}

// "udp,tcp" is possible only where nothing is mapped.
template <const FieldTable& table>
std::string read_protocol(FieldReader<table>& port, bool is_mapped) {
  const std::string protocol = port.text("protocol", "tcp");
  if (protocol == "tcp" || protocol == "udp") return protocol;
  const bool is_both = protocol == "udp,tcp" || protocol == "tcp,udp";
  if (!is_both) port.refuse("protocol", "is tcp or udp");
  if (is_both && is_mapped) port.refuse("protocol", "has two protocols; map the port twice");
  return "tcp";
}

void read_definitions(FieldReader<app_fields>& app, Conversion& to) {
  auto& ports = to.stage.settings.network.ports;
  const bool is_required = app.truth("requirePorts", false);
  const bool has_definitions = app.take("portDefinitions") != nullptr;
  const Json* old = app.take("ports");
  app.each("portDefinitions", [&](const Json& item, const std::string& place) {
    FieldReader<port_definition_fields> port(item, place, to.findings);
    const std::uint32_t number = port.whole("port", 0, port_max);
    ports.push_back({.name = port_name(port.text("name")), .protocol = read_protocol(port, false)});
    read_client_port(port, is_required ? 0 : number, to);
    to.machine_ports.push_back(static_cast<std::uint16_t>(is_required ? number : 0));
  });
  if (!has_definitions && old != nullptr) {
    app.each("ports", [&](const Json& item, const std::string& place) {
      if (!item.is_number_unsigned() || item.get<std::uint64_t>() > port_max) {
        to.findings.push_back({place, "is a port"});
        return;
      }
      const auto number = item.get<std::uint16_t>();
      const bool is_for_clients = !is_required && !to.assigned_ports.contains(number);
      ports.push_back({.service_port = is_for_clients ? number : std::uint16_t{0}});
      to.machine_ports.push_back(is_required ? number : std::uint16_t{0});
    });
  }
  if (!has_definitions && old == nullptr) {  // An app has one port unless it says otherwise.
    ports.push_back({.name = "default"});
    to.machine_ports.push_back(0);
  }
  require_ports(to);
}

void read_mappings(ObjectReader& of, Conversion& to) {
  of.each("portMappings", [&](const Json& item, const std::string& place) {
    FieldReader<port_mapping_fields> port(item, place, to.findings);
    to.stage.settings.network.ports.push_back(
        {.name = port_name(port.text("name")),
         .port = static_cast<std::uint16_t>(port.whole("containerPort", 0, port_max)),
         .protocol = read_protocol(port, true)});
    read_client_port(port, port.whole("servicePort", 0, port_max), to);
    to.machine_ports.push_back(static_cast<std::uint16_t>(port.whole("hostPort", 0, port_max)));
  });
  require_ports(to);
}

void read_linux(FieldReader<container_fields>& container, container::ContainerOptions& options) {
  FieldReader<linux_fields> info(container, "linuxInfo");
  FieldReader<seccomp_fields> filter(info, "seccomp");
  if (filter.truth("unconfined", false))
    options.security_options.emplace_back("seccomp=unconfined");
}

}  // namespace

std::string port_name(std::string_view name) {
  std::string plain(name);
  for (char& c : plain) {
    if (std::isalnum(static_cast<unsigned char>(c)) == 0) c = '_';
  }
  return plain;
}

void require_ports(Conversion& to) {
  const std::vector<std::uint16_t>& ports = to.machine_ports;
  const auto free = static_cast<std::size_t>(std::ranges::count(ports, 0));
  if (free == ports.size()) return;
  // Ascending ports need no `host_port`, so they also run on agents that do not know it.
  const bool is_ascending =
      std::ranges::adjacent_find(ports, std::ranges::greater_equal()) == ports.end();
  if (free > 0 || !is_ascending) {
    NetworkSettings& network = to.stage.settings.network;
    for (std::size_t i = 0; i < ports.size(); ++i) network.ports[i].host_port = ports[i];
    return add_host_ports(network, to.stage.resources);
  }
  Ranges ranges;
  for (std::uint16_t port : ports) ranges.push_back({port, port + std::uint64_t{1}});
  to.stage.resources.set("ports", std::move(ranges));
}

void read_downloads(ObjectReader& in, std::string_view field, Conversion& to) {
  auto& downloads = to.stage.settings.downloads;
  in.each(field, [&](const Json& item, const std::string& place) {
    ObjectReader file(item, place, to.findings);
    mesos::append_downloads({.url = file.text("uri"),
                             .output_file = file.text("destPath"),
                             .executable = file.truth("executable", false),
                             .extract = file.truth("extract", true),
                             .cache = file.truth("cache", false)},
                            downloads);
    file.finish(FindingKind::unknown_field);
  });
  for (const std::string& url : in.texts("uris")) {  // The form of old versions.
    const bool is_known = std::ranges::find(downloads, url, &Download::url) != downloads.end();
    if (!is_known) mesos::append_downloads({.url = url}, downloads);
  }
}

void read_container(FieldReader<app_fields>& app, Conversion& to) {
  TaskSettings& settings = to.stage.settings;
  FieldReader<container_fields> container(app, "container");
  const std::string type = container.text("type", "MESOS");
  if (type != "MESOS" && type != "DOCKER") container.refuse("type", "is MESOS or DOCKER");
  const bool has_docker = container.has("docker");
  FieldReader<docker_fields> docker(container, "docker");
  settings.image = docker.text("image");
  if (settings.image.empty() && (has_docker || type == "DOCKER")) {
    docker.fatal("image", "is missing");
  }
  container::ContainerOptions options{.model = container::ProcessModel::native,
                                      .privileged = docker.truth("privileged", false)};
  read_parameters(docker, options, to);
  VolumeReader volumes(to);
  container.each("volumes",
                 [&](const Json& item, const std::string& place) { volumes.read(item, place); });
  volumes.join_paths();
  read_linux(container, options);

  choose_mode(app, docker, to);
  // Marathon's responses have no warnings, so the API rejects what the importer warns about.
  report_losses(apply_options(options, settings, to.stage.command.environment),
                container::LossAudience::importer, docker.place_of("parameters"), to.findings);
  const Json* mappings = container.take("portMappings");
  const Json* old_mappings = docker.take("portMappings");
  if (settings.network.mode == NetworkMode::host) {
    read_definitions(app, to);
  } else if (settings.network.mode != NetworkMode::none) {
    if (mappings != nullptr || old_mappings != nullptr) {
      settings.network.ports.clear();
      to.machine_ports.clear();
    }
    if (mappings != nullptr) {
      read_mappings(container, to);
    } else {
      read_mappings(docker, to);
    }
    for (const char* field : {"portDefinitions", "ports", "requirePorts"}) {
      app.ObjectReader::take(field);  // They are only for the machine's network.
    }
  }
}

}  // namespace cluster::marathon
