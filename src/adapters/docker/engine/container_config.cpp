#include "adapters/docker/engine/container_config.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

#include "adapters/docker/common/fields.hpp"
#include "adapters/docker/resources/attachments.hpp"
#include "cluster/rules.hpp"
#include "model/service_volumes.hpp"

namespace cluster::docker {
namespace {

constexpr double unlimited_container_cpus = 0.01;  // It reserves this, and may use idle processors.
constexpr double default_shm_size = 64 << 20;

void read_container_program(ObjectReader& in, StageSpec& stage) {
  TaskSettings& settings = stage.settings;
  settings.image = in.text("Image");
  settings.image_entrypoint = false;
  stage.command.argv = in.texts("Entrypoint");
  for (std::string& word : in.texts("Cmd")) stage.command.argv.push_back(std::move(word));
  if (stage.command.argv.empty()) in.fatal("Cmd", "is missing: no command specified");
  stage.command.environment = read_environment(in);
  settings.user = in.text("User");
  settings.directory = in.text("WorkingDir");
  settings.hostname = in.text("Hostname");
  settings.stop_signal = in.text("StopSignal");
  const double timeout = in.number("StopTimeout", 10);
  stage.kill_grace = timeout < 0 ? rules::kill_grace_max
                                 : std::min(in.seconds("StopTimeout", 10), rules::kill_grace_max);
  if (in.truth("OpenStdin", false)) settings.standard_input = StandardInput::open;
  if (in.truth("Tty", false)) {
    settings.standard_input = StandardInput::open_terminal;
    stage.command.environment.emplace("TERM", "xterm");
  }
  read_health_check(in, CheckPurpose::readiness, settings);  // Docker lets an unhealthy one run.
  in.map("Labels");
  in.skip({"AttachStdin", "AttachStdout", "AttachStderr", "StdinOnce", "ArgsEscaped", "OnBuild",
           "Shell"});
  warn_if_set(in, {"Domainname", "MacAddress"});
}

void read_container_resources(ObjectReader& host, StageSpec& stage) {
  const auto amount = [](double value) {
    return Scalar::from_double(std::clamp(value, 0.001, 1e9));
  };
  const double period = host.number("CpuPeriod", 0);
  const double cpus = std::max(host.number("NanoCpus", 0) / 1e9,
                               host.number("CpuQuota", 0) / (period > 0 ? period : 100'000));
  stage.resources.set("cpus", amount(cpus > 0 ? cpus : unlimited_container_cpus));
  stage.settings.cpu_burst = cpus <= 0;
  if (const double memory = host.number("Memory", 0); memory > 0)
    stage.resources.set("mem", amount(memory / (1 << 20)));
  stage.settings.cpuset = host.text("CpusetCpus");
  if (host.number("PidsLimit", 0) > 0)
    stage.settings.processes_max = host.whole("PidsLimit", 0, 1'000'000'000);
  read_ulimits(host, stage.settings);
  if (const double size = host.number("ShmSize", 0); size > 0 && size != default_shm_size)
    stage.settings.volumes.push_back(
        {.kind = VolumeKind::tmpfs,
         .target = "/dev/shm",
         .size_max = static_cast<std::uint64_t>(std::min(size, 1e15))});
  host.each("DeviceRequests", [&](const Json& item, const std::string& place) {
    ObjectReader in(item, place, host.findings());
    const double count = in.number("Count", 0);
    if (count < 1) in.note("Count", "is no number of GPUs, so the container gets one");
    stage.resources.set("gpus", amount(std::max(count, 1.0)));
    in.skip({"Driver", "Capabilities"});
    in.finish();
  });
  warn_if_set(host, {"CpuShares", "CpusetMems", "MemoryReservation", "MemorySwap",
                     "MemorySwappiness", "KernelMemory", "KernelMemoryTCP", "OomKillDisable",
                     "OomScoreAdj", "BlkioWeight", "CgroupParent", "Annotations", "DnsOptions"});
}

void read_container_security(ObjectReader& host, TaskSettings& settings) {
  settings.add_capabilities = read_capabilities(host, "CapAdd");
  settings.drop_capabilities = read_capabilities(host, "CapDrop");
  settings.read_only = host.truth("ReadonlyRootfs", false);
  if (host.truth("Privileged", false)) {
    settings.add_capabilities = {"ALL"};
    settings.seccomp = "none";
    host.note("Privileged", "gives all capabilities within a user namespace, and no devices");
  }
  for (const std::string& option : host.texts("SecurityOpt")) {
    if (option == "seccomp=unconfined" || option == "seccomp:unconfined") {
      settings.seccomp = "none";
    } else if (option.starts_with("no-new-privileges")) {
      settings.new_privileges = option.ends_with("false");
    } else if (!option.ends_with("unconfined") && !option.ends_with("disable")) {
      host.refuse("SecurityOpt", "has a custom security profile, which is not supported");
    }
  }
  host.each("Devices", [&](const Json& item, const std::string& place) {
    ObjectReader in(item, place, host.findings());
    const std::string path = in.text("PathOnHost");
    const std::string inside = in.text("PathInContainer");
    if (!inside.empty() && inside != path) in.refuse("PathInContainer", "must equal PathOnHost");
    settings.devices.push_back(in.text("CgroupPermissions") == "r" ? path + ":r" : path);
  });
  for (const char* name : {"IpcMode", "PidMode", "UTSMode", "UsernsMode", "Isolation", "Runtime"}) {
    const std::string mode = host.text(name);
    if (!mode.empty() && mode != "private" && mode != "shareable" && mode != "default" &&
        mode != "runc")
      host.refuse(name, "is " + mode + ", which is not supported");
  }
  if (host.text("CgroupnsMode") == "private") settings.isolate.push_back(LinuxNamespace::cgroup);
}

void read_container_restarts(ObjectReader& host, ContainerConfig& config) {
  TaskSettings& settings = config.job.stages.front().settings;
  config.auto_remove = host.truth("AutoRemove", false);
  // Its files are on its machine, so a container waits for an unreachable agent.
  settings.unreachable_max = pinned_unreachable_max;
  ObjectReader in(host, "RestartPolicy");
  const std::string name = in.text("Name");
  const std::uint32_t count = in.whole("MaximumRetryCount", 0, INT32_MAX);
  settings.at_most_once = name.empty() || name == "no";
  if (settings.at_most_once) return;
  if (name != "always" && name != "unless-stopped" && name != "on-failure")
    in.fatal("Name", "must be no, always, unless-stopped or on-failure");
  if (config.auto_remove) host.fatal("AutoRemove", "cannot be combined with a restart policy");
  settings.restart = {.restarts_max = count == 0 ? INT32_MAX : count,
                      .on_success = name != "on-failure"};
}

void read_container_networks(ObjectReader& in, ObjectReader& host, ContainerConfig& config) {
  NetworkSettings& network = config.job.stages.front().settings.network;
  read_port_bindings(in, host, network);
  network.dns = host.texts("Dns");
  network.search = host.texts("DnsSearch");
  for (const std::string& entry : host.texts("ExtraHosts")) {
    const std::size_t mark = entry.find_first_of(":=");
    network.hosts[entry.substr(0, mark)] = entry.substr(mark + 1);
  }
  std::string mode = host.text("NetworkMode");
  if (in.truth("NetworkDisabled", false)) mode = "none";
  if (mode.starts_with("container:"))
    host.refuse("NetworkMode", "cannot name another container; connect both to one network");
  if (!mode.empty() && mode != "default") config.networks.push_back({.name = mode});
  // docker-py's `run` puts the networks directly into NetworkingConfig, where Docker ignores them.
  ObjectReader networking(in, "NetworkingConfig");
  ObjectReader endpoints(networking, "EndpointsConfig");
  if (const Json* all = networking.take("EndpointsConfig"); all != nullptr && all->is_object()) {
    for (const auto& [name, unused] : all->items())
      config.networks.push_back(read_endpoint(endpoints, name));
  }
  if (config.networks.empty()) config.networks.push_back({.name = "bridge"});
}

// Classic Swarm took constraints from the environment: "constraint:node==agent-2".
void take_container_constraints(StageSpec& stage) {
  constexpr std::string_view prefix = "constraint:";
  std::erase_if(stage.command.environment, [&](const auto& variable) {
    const auto& [name, value] = variable;
    const bool is_negated = name.ends_with('!');
    if (!name.starts_with(prefix) || (!is_negated && !value.starts_with('='))) return false;
    const std::string attribute =
        name.substr(prefix.size(), name.size() - prefix.size() - (is_negated ? 1 : 0));
    stage.settings.placement.push_back(
        {.attribute = attribute == "node" ? "hostname" : attribute,
         .rule = is_negated ? PlacementOperator::unlike : PlacementOperator::is,
         .value = value.substr(is_negated ? 0 : 1)});
    return true;
  });
}

// Turns the entries of Volumes that no other mount covers into anonymous volumes.
void read_anonymous_volumes(ObjectReader& in, const std::string& id, TaskSettings& settings) {
  const Json* paths = in.take("Volumes");
  if (paths == nullptr) return;
  if (!paths->is_object()) return in.fatal("Volumes", "is an object");
  for (const auto& entry : paths->items()) add_anonymous_volume(id, entry.key(), settings);
}

}  // namespace

Json with_image_defaults(Json body, const Json& image, const std::string& id) {
  for (const char* name : {"Cmd", "Entrypoint"}) {
    if (body[name].is_string()) body[name] = Json::array({body[name]});
  }
  if (body["Entrypoint"].empty() && body["Cmd"].empty()) body["Cmd"] = json_at(image, "Cmd");
  if (body["Entrypoint"].is_null()) body["Entrypoint"] = json_at(image, "Entrypoint");
  if (!is_really_set(body["Entrypoint"])) body["Entrypoint"] = nullptr;
  for (const char* name : {"User", "WorkingDir", "StopSignal"}) {
    if (!is_really_set(body[name])) body[name] = text_at(image, name);
  }
  if (!is_really_set(body["Hostname"])) body["Hostname"] = id.substr(0, 12);
  for (const char* name : {"ExposedPorts", "Volumes"}) {
    if (json_at(image, name).is_object() && (body[name].is_null() || body[name].is_object()))
      body[name].update(json_at(image, name));
  }
  if (body["Env"].is_null()) body["Env"] = Json::array();
  const std::vector<std::string> own = texts_at(body, "Env");
  const auto name_of = [](const std::string& variable) {
    return variable.substr(0, variable.find('='));
  };
  for (const std::string& variable : texts_at(image, "Env")) {
    if (body["Env"].is_array() && std::ranges::count(own, name_of(variable), name_of) == 0)
      body["Env"].push_back(variable);
  }
  return body;
}

ContainerNetwork read_endpoint(ObjectReader& parent, const std::string& field) {
  ObjectReader in(parent, field);
  ContainerNetwork network{.name = field, .aliases = in.texts("Aliases")};
  in.skip({"NetworkID", "EndpointID", "DNSNames", "Gateway", "IPAddress", "IPPrefixLen"});
  warn_if_set(in, {"MacAddress", "Links", "DriverOpts", "GwPriority"});
  in.finish();
  return network;
}

Result<ContainerConfig> convert_container(const Json& body, const std::string& id) {
  ContainerConfig config;
  StageSpec& stage = config.job.stages.emplace_back(StageSpec{.name = "main"});
  Findings findings;
  ObjectReader in(body, "", findings);
  ObjectReader host(in, "HostConfig");
  read_container_program(in, stage);
  take_container_constraints(stage);
  read_container_resources(host, stage);
  read_container_security(host, stage.settings);
  read_container_restarts(host, config);
  read_container_networks(in, host, config);
  config.volumes = read_mounts(host, id, stage.settings);
  read_anonymous_volumes(in, id, stage.settings);
  ObjectReader log(host, "LogConfig");
  const std::string driver = log.text("Type");
  if (!driver.empty() && driver != "json-file" && driver != "local") warn_if_set(log, {"Type"});
  warn_if_set(log, {"Config"});
  // Every container has an init process. Some clients repeat their query in the body.
  host.skip({"Init", "ConsoleSize", "ContainerIDFile"});
  in.skip({"name", "Name", "platform", "authConfig"});
  host.finish();
  in.finish();
  auto warnings = warnings_of(body, findings);
  if (!warnings) return warnings.error();
  config.warnings = *std::move(warnings);
  return config;
}

}  // namespace cluster::docker
