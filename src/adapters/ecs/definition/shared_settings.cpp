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

// Returns "shop/db" for that name in Parameter Store or Secrets Manager, or for its ARN. A JSON key
// or version after the name becomes a further part.
std::string secret_named(std::string name) {
  for (const std::string_view mark : {":parameter/", ":secret:"}) {
    if (const std::size_t at = name.find(mark); at != name.npos) name.erase(0, at + mark.size());
  }
  std::ranges::replace(name, ':', '/');
  name.erase(0, name.find_first_not_of('/'));
  return name.substr(0, name.find_last_not_of('/') + 1);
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
  marathon::FieldReader<volume_fields> in(item, place, findings);
  const std::string name = in.text("name");
  if (!is_ecs_name(name))
    return in.fatal("name", "has 1 to 255 letters, digits, hyphens and underscores");
  VolumeMount volume{.kind = VolumeKind::sandbox, .source = "volumes/" + name};
  const std::string path = ObjectReader(in, "host").text("sourcePath");
  if (!path.empty()) volume = {.source = path, .shared = true, .map_ids = true, .create = true};
  ObjectReader docker(in, "dockerVolumeConfiguration");
  if (docker.text("scope") == "shared")
    volume = {.kind = VolumeKind::persistent, .source = name, .shared = true};
  if (docker.text("driver", "local") != "local")
    docker.fatal("driver", "is not supported: use local");
  docker.skip({"autoprovision", "labels"});
  docker.finish();
  volumes_[name] = std::move(volume);
}

void SharedSettings::add(ContainerFields& in) {
  add_network(in);
  add_mounts(in);
  add_secrets(in);
  add_privileges(in);
  add_linux_parameters(in);
}

void SharedSettings::add_network(ContainerFields& in) {
  NetworkSettings& network = settings_.network;
  in.each("portMappings", [&](const Json& item, const std::string& at) {
    marathon::FieldReader<port_fields> port(item, at, in.findings());
    const auto inner = static_cast<std::uint16_t>(port.whole("containerPort", 0, UINT16_MAX));
    const auto outer = static_cast<std::uint16_t>(port.whole("hostPort", 0, UINT16_MAX));
    PortMapping mapping{
        .name = port.text("name"), .port = inner, .protocol = port.text("protocol", "tcp")};
    std::ranges::replace(mapping.name, '-', '_');
    if (inner == 0) return port.fatal("containerPort", "is missing");
    if (mode_ != "bridge" && outer != 0 && outer != inner)
      return port.fatal("hostPort", "must equal containerPort with the networkMode " + mode_);
    add_once(network.ports, mapping);
    if (mode_ == "bridge" && outer != 0)
      network.publish.push_back({.port = outer, .target = inner, .protocol = mapping.protocol});
  });
  for (const std::string& link : in.texts("links"))
    network.hosts[link.substr(link.find(':') + 1)] = "127.0.0.1";
  network.hosts.merge(pairs_of(in, "extraHosts", "hostname", "ipAddress"));
  for (const std::string& server : in.texts("dnsServers")) add_once(network.dns, server);
  for (const std::string& domain : in.texts("dnsSearchDomains")) add_once(network.search, domain);
  const std::string hostname = in.text("hostname");
  if (settings_.hostname.empty()) settings_.hostname = hostname;
  if (!hostname.empty() && hostname != settings_.hostname)
    in.refuse("hostname", "must be the same for all containers");
}

void SharedSettings::add_mounts(ContainerFields& in) {
  in.take("volumesFrom");  // Every container has all mounts of its task.
  in.each("mountPoints", [&](const Json& item, const std::string& at) {
    ObjectReader point(item, at, in.findings());
    const auto found = volumes_.find(point.text("sourceVolume"));
    if (found == volumes_.end()) return point.fatal("sourceVolume", "is not among the volumes");
    VolumeMount volume = found->second;
    volume.target = point.text("containerPath");
    volume.read_only = point.truth("readOnly", false);
    mount(std::move(volume), point);
  });
}

void SharedSettings::mount(VolumeMount volume, ObjectReader& in) {
  const auto other = std::ranges::find(settings_.volumes, volume.target, &VolumeMount::target);
  if (other == settings_.volumes.end()) return settings_.volumes.push_back(std::move(volume));
  if (other->source != volume.source)
    return in.fatal("containerPath",
                    "is taken by another volume; all containers share their mounts");
  other->read_only = other->read_only && volume.read_only;
}

void SharedSettings::add_secrets(ContainerFields& in) {
  for (const auto& [variable, source] : pairs_of(in, "secrets", "name", "valueFrom")) {
    add_once(settings_.secrets, {.name = secret_named(source), .variable = variable});
    if (std::ranges::count(settings_.secrets, variable, &SecretUse::variable) > 1)
      in.fatal("secrets",
               "gives " + variable + " a second value; all containers share their secrets");
  }
}

void SharedSettings::add_privileges(ContainerFields& in) {
  const auto agree = [&](ContainerFields::Name name, std::optional<bool>& all) {
    const bool own = in.truth(name, false);
    if (all.value_or(own) != own) in.refuse(name.view(), "must be the same for all containers");
    all = all.value_or(true) && own;
  };
  agree("privileged", is_privileged_);
  agree("readonlyRootFilesystem", is_read_only_);
  for (const std::string& option : in.texts("dockerSecurityOptions")) {
    if (option != "no-new-privileges")
      in.fatal("dockerSecurityOptions", "takes only no-new-privileges");
  }
  in.each("ulimits", [&](const Json& item, const std::string& at) {
    ObjectReader limit(item, at, in.findings());
    const auto amount = [&](const char* name) -> std::uint64_t {
      return limit.number(name, 0) < 0 ? unlimited_process_limit : limit.whole(name, 0, UINT32_MAX);
    };
    ProcessLimit& merged = settings_.limits[limit.text("name")];
    merged = {.soft = std::max(merged.soft, amount("softLimit")),
              .hard = std::max(merged.hard, amount("hardLimit"))};
  });
}

void SharedSettings::add_linux_parameters(ContainerFields& container) {
  marathon::FieldReader<linux_fields> in(container, "linuxParameters");
  ObjectReader capabilities(in, "capabilities");
  for (const std::string& name : capabilities.texts("add"))
    add_once(settings_.add_capabilities, name);
  for (const std::string& name : capabilities.texts("drop"))
    add_once(settings_.drop_capabilities, name);
  if (const std::uint64_t size = in.whole("sharedMemorySize", 0, INT32_MAX); size > 0)
    mount({.kind = VolumeKind::tmpfs, .target = "/dev/shm", .size_max = size << 20}, in);
  in.each("tmpfs", [&](const Json& item, const std::string& at) {
    ObjectReader tmpfs(item, at, in.findings());
    const std::uint64_t size = tmpfs.whole("size", 0, INT32_MAX);
    mount(
        {.kind = VolumeKind::tmpfs, .target = tmpfs.text("containerPath"), .size_max = size << 20},
        tmpfs);
    tmpfs.finish();
  });
  in.each("devices", [&](const Json& item, const std::string& at) {
    ObjectReader device(item, at, in.findings());
    const std::string path = device.text("hostPath");
    if (device.text("containerPath", path) != path)
      device.fatal("containerPath", "must equal hostPath");
    std::string rights;
    for (const std::string& right : device.texts("permissions")) rights += right.substr(0, 1);
    add_once(settings_.devices, rights.empty() ? path : path + ":" + rights);
  });
}

void SharedSettings::finish() {
  settings_.read_only = is_read_only_.value_or(false);
  if (is_privileged_.value_or(false)) {
    settings_.add_capabilities = {"ALL"};
    settings_.seccomp = "none";
  }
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
