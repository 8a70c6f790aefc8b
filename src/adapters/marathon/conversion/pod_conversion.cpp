// A pod becomes a task with several containers: the first one is the task's own command, and the
// others run beside it.
#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "adapters/marathon/path_id.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::marathon {
namespace {

constexpr std::uint32_t pod_port_max = std::numeric_limits<std::uint16_t>::max();

// {"shell": "..."} or {"argv": [...]}
std::vector<std::string> read_pod_command(ObjectReader& in, Findings& findings) {
  const Json* command = in.take("command");
  if (command == nullptr) return {};
  FieldReader<pod_command_fields> reader(*command, in.place_of("command"), findings);
  const std::string line = reader.text("shell");
  std::vector<std::string> arguments = reader.texts("argv");
  if (!line.empty()) return {"/bin/sh", "-c", line};
  return arguments;
}

// Makes the check connect to the endpoint that it names.
void read_endpoint(ObjectReader& in, const Conversion& to, HealthCheck& check) {
  const std::string name = port_name(in.text("endpoint"));
  const auto& ports = to.stage.settings.network.ports;
  const auto found = std::ranges::find(ports, name, &PortMapping::name);
  if (found == ports.end()) return in.refuse("endpoint", "names no endpoint of the pod");
  check.port = found->port;
  if (check.port == 0) check.port_index = static_cast<std::uint16_t>(found - ports.begin());
}

void read_pod_check(ObjectReader& container, std::vector<HealthCheck>& checks, Conversion& to) {
  constexpr double delay = 15;
  constexpr double grace = 300;
  constexpr double interval = 60;
  constexpr double timeout = 20;
  constexpr std::uint32_t failures = 3;
  const Json* object = container.take("healthCheck");
  if (object == nullptr) return;
  FieldReader<pod_check_fields> in(*object, container.place_of("healthCheck"), to.findings);
  HealthCheck check{.delay = in.seconds("delaySeconds", delay),
                    .grace = in.seconds("gracePeriodSeconds", grace),
                    .failures_max = in.whole("maxConsecutiveFailures", failures, 1'000'000)};
  read_check_times(in, interval, timeout, check);
  if (check.failures_max == 0) {
    check.purpose = CheckPurpose::readiness;
    check.failures_max = 1;
  }
  if (FieldReader<http_check_fields> request(in, "http"); !request.is_missing()) {
    check.kind = request.text("scheme", "HTTP") == "HTTPS" ? CheckKind::https : CheckKind::http;
    check.path = request.text("path", "/");
    read_endpoint(request, to, check);
  } else if (FieldReader<tcp_check_fields> connection(in, "tcp"); !connection.is_missing()) {
    check.kind = CheckKind::tcp;
    read_endpoint(connection, to, check);
  } else if (FieldReader<exec_fields> command(in, "exec"); !command.is_missing()) {
    check.command = read_pod_command(command, to.findings);
  }
  checks.push_back(std::move(check));
}

void read_pod_network(ObjectReader& pod, Conversion& to) {
  NetworkSettings& network = to.stage.settings.network;
  pod.each("networks", [&](const Json& item, const std::string& place) {
    FieldReader<network_fields> one(item, place, to.findings);
    const std::string mode = one.text("mode", "container");
    network.name = one.text("name");
    network.mode = mode == "host"               ? NetworkMode::host
                   : mode == "container/bridge" ? NetworkMode::bridge
                                                : NetworkMode::cni;
    if (network.mode != NetworkMode::cni) network.name.clear();
  });
}

void read_endpoints(ObjectReader& container, Conversion& to) {
  container.each("endpoints", [&](const Json& item, const std::string& place) {
    FieldReader<endpoint_fields> endpoint(item, place, to.findings);
    const auto inside =
        static_cast<std::uint16_t>(endpoint.whole("containerPort", 0, pod_port_max));
    const auto outside = static_cast<std::uint16_t>(endpoint.whole("hostPort", 0, pod_port_max));
    const std::vector<std::string> protocols = endpoint.texts("protocol");
    to.stage.settings.network.ports.push_back(
        {.name = port_name(endpoint.text("name")),
         .port = inside,
         .protocol = protocols.empty() ? "tcp" : protocols.front()});
    if (protocols.size() > 1) endpoint.refuse("protocol", "has two protocols; write two endpoints");
    read_client_port(endpoint, 0, to);
    to.machine_ports.push_back(outside);
  });
}

// The volumes of a pod by name. Their targets follow from the containers.
using PodVolumes = std::map<std::string, VolumeMount>;

PodVolumes read_pod_volumes(ObjectReader& pod, Conversion& to) {
  PodVolumes volumes;
  pod.each("volumes", [&](const Json& item, const std::string& place) {
    FieldReader<pod_volume_fields> volume(item, place, to.findings);
    const std::string name = volume.text("name");
    const std::string path = volume.text("host");
    VolumeMount& mount = volumes[name];
    mount.kind = path.starts_with('/') ? VolumeKind::host : VolumeKind::sandbox;
    mount.source = path.empty() ? "volumes/" + port_name(name) : path;
  });
  return volumes;
}

// `owner` selects the container. It is empty without images, where all share the sandbox.
void read_mounts(ObjectReader& container, const PodVolumes& volumes, const std::string& owner,
                 Conversion& to) {
  auto& mounts = to.stage.settings.volumes;
  container.each("volumeMounts", [&](const Json& item, const std::string& place) {
    FieldReader<mount_fields> reader(item, place, to.findings);
    const auto volume = volumes.find(reader.text("name"));
    if (volume == volumes.end()) return reader.fatal("name", "names no volume of the pod");
    VolumeMount mount = volume->second;
    mount.target = reader.text("mountPath");
    if (!mount.target.starts_with('/')) mount.target.insert(0, owner.empty() ? "/" : "/sandbox/");
    mount.read_only = reader.truth("readOnly", false);
    if (!owner.empty()) return add_for_container(mounts, std::move(mount), owner);
    if (std::ranges::find(mounts, mount) == mounts.end()) mounts.push_back(std::move(mount));
  });
}

void add_resources(ObjectReader& container, Conversion& to) {
  const Json* object = container.take("resources");
  if (object == nullptr) return;
  FieldReader<resource_fields> resources(*object, container.place_of("resources"), to.findings);
  Resources all;
  for (const char* name : {"cpus", "mem", "disk", "gpus"}) {
    all.set(name, Scalar::from_double(resources.ObjectReader::number(name, 0)));
  }
  to.stage.resources += all;
}

std::string read_image(ObjectReader& container, Findings& findings) {
  const Json* object = container.take("image");
  if (object == nullptr) return {};
  FieldReader<pod_image_fields> image(*object, container.place_of("image"), findings);
  if (image.text("kind", "DOCKER") != "DOCKER") image.fatal("kind", "is DOCKER");
  return image.text("id");
}

void read_pod_container(const Json& item, const std::string& place, bool is_first,
                        const PodVolumes& volumes, Conversion& to) {
  StageSpec& stage = to.stage;
  FieldReader<pod_container_fields> in(item, place, to.findings);
  TaskContainer container{.name = in.text("name"),
                          .image = read_image(in, to.findings),
                          .user = in.text("user"),
                          .essential = true};
  bool has_entrypoint = true;
  if (const Json* object = in.take("exec")) {
    FieldReader<exec_fields> exec(*object, in.place_of("exec"), to.findings);
    container.command = read_pod_command(exec, to.findings);
    has_entrypoint = !exec.truth("overrideEntrypoint", !container.command.empty());
  }
  add_resources(in, to);
  const bool has_image = !(is_first ? container.image : stage.settings.image).empty();
  const std::string owner = !has_image ? "" : is_first ? main_container : container.name;
  std::vector<SecretUse>& secrets = stage.settings.secrets;
  const std::size_t secrets_of_others = secrets.size();
  read_environment(in, "environment", container.environment, to);
  for (std::size_t i = secrets_of_others; has_image && i < secrets.size(); ++i)
    secrets[i].containers = {owner};
  read_mounts(in, volumes, owner, to);
  read_pod_check(in, container.checks, to);
  if (const Json* object = in.take("lifecycle")) {
    FieldReader<lifecycle_fields> lifecycle(*object, in.place_of("lifecycle"), to.findings);
    stage.kill_grace = std::max(stage.kill_grace, lifecycle.seconds("killGracePeriodSeconds", 0));
  }
  read_downloads(in, "artifacts", to);  // All containers share the sandbox.
  in.take("endpoints");
  if (!is_first) {
    if (container.image.empty() && has_image) {
      to.findings.push_back({place, "has no image, so it runs in that of the first one", false});
    }
    container.image_entrypoint = has_entrypoint || (container.image.empty() && !has_image);
    stage.settings.containers.push_back(std::move(container));
    return;
  }
  stage.command.argv = std::move(container.command);
  stage.command.environment.merge(container.environment);
  stage.settings.image = std::move(container.image);
  stage.settings.image_entrypoint = has_entrypoint || stage.settings.image.empty();
  if (!container.user.empty()) stage.settings.user = std::move(container.user);
  stage.settings.checks = std::move(container.checks);
}

void read_scheduling(ObjectReader& pod, Conversion& to) {
  const Json* object = pod.take("scheduling");
  if (object == nullptr) {
    ObjectReader none(pod, "scheduling");
    return read_roles(pod, none, to);
  }
  FieldReader<scheduling_fields> in(*object, pod.place_of("scheduling"), to.findings);
  read_upgrade(in, "upgrade", to);
  read_unreachable(in, to);
  FieldReader<placement_fields> rules(in, "placement");
  read_constraints(rules, to);
  read_roles(pod, rules, to);
}

}  // namespace

ConvertedService convert_pod(const Json& pod) {
  ConvertedService result;
  FieldReader<pod_fields> in(pod, "", result.findings);
  const std::string id = absolute_id(in.text("id"));
  if (std::string problem = problem_of_id(id); !problem.empty()) in.refuse("id", problem);
  result.job.name = service_of(id);
  result.job.kind = JobKind::service;
  StageSpec& stage = result.job.stages.emplace_back();
  stage.name = "main";
  constexpr Duration kill_grace = std::chrono::seconds(3);
  stage.kill_grace = kill_grace;
  Conversion to{.service = result.job.name,
                .stage = stage,
                .settings = result.settings,
                .findings = result.findings};

  read_secrets(in, to);
  const std::string user = stage.settings.user = in.text("user");
  if (const Json* object = in.take("scaling")) {
    FieldReader<scaling_fields> scaling(*object, in.place_of("scaling"), to.findings);
    if (scaling.text("kind", "fixed") != "fixed") scaling.refuse("kind", "is fixed");
    stage.instances = scaling.whole("instances", 1, rules::instances_max);
  }
  read_pod_network(in, to);
  // Checks of any container may name endpoints of another.
  in.each("containers", [&](const Json& item, const std::string& place) {
    Findings reported_below;
    ObjectReader container(item, place, reported_below);
    read_endpoints(container, to);
  });
  require_ports(to);
  const PodVolumes volumes = read_pod_volumes(in, to);
  std::size_t count = 0;
  in.each("containers", [&](const Json& item, const std::string& place) {
    read_pod_container(item, place, count++ == 0, volumes, to);
  });
  if (count == 0) in.refuse("containers", "is missing; a pod has at least one container");
  simplify_selections(stage.settings);
  // The task has the user of the first container, which the others must not inherit.
  for (TaskContainer& other : stage.settings.containers) {
    if (!other.user.empty() || user == stage.settings.user) continue;
    other.user = user;
    other.own_privileges = user.empty() && !other.image.empty();  // It gets its image's user.
  }
  read_scheduling(in, to);

  auto& environment = stage.command.environment;
  environment["MARATHON_APP_ID"] = id;
  if (std::string version = in.text("version"); !version.empty()) {
    environment["MARATHON_APP_VERSION"] = std::move(version);
  }
  const auto labels = in.map("labels");
  add_label_variables(labels, environment);
  read_stop_delay(in, labels, to);
  read_environment(in, "environment", environment, to);
  return result;
}

}  // namespace cluster::marathon
