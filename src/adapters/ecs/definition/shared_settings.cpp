#include "adapters/ecs/definition/shared_settings.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "adapters/ecs/definition/conversion.hpp"

namespace cluster::ecs {
namespace {

template <class T>
void add_once(std::vector<T>& list, const T& item) {
  if (std::ranges::find(list, item) == list.end()) list.push_back(item);
}

}  // namespace

std::map<std::string, std::string> pairs_of(ObjectReader& in, std::string_view list,
                                            std::string_view key, std::string_view value) {
  std::map<std::string, std::string> pairs;
  in.each(list, [&](const Json& item, const std::string& at) {
    ObjectReader pair(item, at, in.findings());
    const std::string name = pair.text(key);
    if (name.empty()) return pair.fatal(key, "is missing");
    pairs[name] = pair.text(value);
    pair.finish();
  });
  return pairs;
}

SharedSettings::SharedSettings(DefinitionFields& in, StageSpec& stage)
    : stage_(stage), settings_(stage.settings), mode_(in.text("networkMode", "bridge")) {
  static const std::map<std::string, NetworkMode> modes{{"bridge", NetworkMode::bridge},
                                                        {"awsvpc", NetworkMode::cluster},
                                                        {"host", NetworkMode::host},
                                                        {"none", NetworkMode::none}};
  if (modes.contains(mode_)) {
    settings_.network.mode = modes.at(mode_);
  } else {
    in.fatal("networkMode", "is bridge, awsvpc, host or none");
  }
  in.each("volumes",
          [&](const Json& item, const std::string& at) { read_volume(item, at, in.findings()); });
}

void SharedSettings::read_volume(const Json& item, const std::string& place, Findings& findings) {
  FieldReader<volume_fields> in(item, place, findings);
  const std::string name = in.text("name");
  if (!is_ecs_name(name))
    return in.fatal("name", "has 1 to 255 letters, digits, hyphens and underscores");
  VolumeMount volume{.kind = VolumeKind::sandbox, .source = "volumes/" + name, .mode = "0777"};
  const std::string path = ObjectReader(in, "host").text("sourcePath");
  if (!path.empty()) volume = {.source = path, .shared = true, .map_ids = true, .create = true};
  ObjectReader docker(in, "dockerVolumeConfiguration");
  if (docker.text("scope") == "shared")
    volume = {.kind = VolumeKind::persistent, .source = name, .shared = true};
  if (docker.text("driver", "local") != "local")
    docker.fatal("driver", "is not supported: use local");
  if (!docker.truth("autoprovision", false) && volume.kind == VolumeKind::persistent)
    required_volumes_.push_back(name);
  if (!docker.map("driverOpts").empty())
    docker.fatal(
        "driverOpts",
        "is not supported: mount the storage on the agents' machines, and use host.sourcePath");
  docker.skip({"labels"});
  docker.finish();
  volumes_[name] = std::move(volume);
}

void SharedSettings::add(ContainerFields& in, Findings& objections) {
  NetworkSettings& network = settings_.network;
  const std::vector<PortMapping> of_others = network.ports;
  in.each("portMappings", [&](const Json& item, const std::string& at) {
    FieldReader<port_fields> port(item, at, in.findings());
    const auto inner = static_cast<std::uint16_t>(port.whole("containerPort", 0, UINT16_MAX));
    const auto outer = static_cast<std::uint16_t>(port.whole("hostPort", 0, UINT16_MAX));
    PortMapping mapping{
        .name = port.text("name"), .port = inner, .protocol = port.text("protocol", "tcp")};
    std::ranges::replace(mapping.name, '-', '_');
    if (inner == 0) return port.fatal("containerPort", "is missing");
    if (mode_ != "bridge" && outer != 0 && outer != inner)
      return port.fatal("hostPort", "must equal containerPort with the networkMode " + mode_);
    const bool is_taken = std::ranges::any_of(of_others, [&](const PortMapping& other) {
      return other.port == inner && other.protocol == mapping.protocol;
    });
    if (is_taken)
      objections.push_back(fatal_finding(
          port.place_of("containerPort"),
          "is also that of another container, and they share one network; change one"));
    add_once(network.ports, mapping);
    if (mode_ == "bridge" && outer != 0)
      network.publish.push_back({.port = outer, .target = inner, .protocol = mapping.protocol});
  });
  for (const std::string& link : in.texts("links"))
    network.hosts[link.substr(link.find(':') + 1)] = "127.0.0.1";
  const std::string hostname = in.text("hostname");
  if (settings_.hostname.empty()) settings_.hostname = hostname;
  if (!hostname.empty() && hostname != settings_.hostname)
    in.refuse("hostname", "must be the same for all containers");
}

void SharedSettings::finish() {
  if (settings_.hostname.empty() && mode_ != "host" && !settings_.image.empty())
    settings_.hostname_suffix = HostnameSuffix::task;
  NetworkSettings& network = settings_.network;
  if (mode_ == "bridge" && (!network.publish.empty() || !network.search.empty()))
    network.mode = NetworkMode::cluster;
  if (!network.publish.empty()) settings_.stop_delay = std::chrono::seconds(2);
  if (mode_ != "host") return;
  Ranges ports;
  for (const PortMapping& port : std::exchange(network.ports, {}))
    ports.push_back({port.port, port.port + 1u});
  stage_.resources.set("ports", std::move(ports));
}

}  // namespace cluster::ecs
