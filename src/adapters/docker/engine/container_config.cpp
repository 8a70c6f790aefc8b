#include "adapters/docker/engine/container_config.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>

#include "adapters/container/option_findings.hpp"
#include "adapters/container/option_syntax.hpp"
#include "adapters/docker/common/body_schema.hpp"
#include "adapters/docker/common/fields.hpp"
#include "adapters/docker/resources/attachments.hpp"
#include "adapters/marathon/declared_routes.hpp"
#include "api/model/service_volumes.hpp"
#include "base/task/task_memory.hpp"
#include "cluster/rules.hpp"
#include "formats/docker_records/docker_records.hpp"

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
  settings.stop_signal = in.text("StopSignal");
  const double timeout = in.number("StopTimeout", 10);
  stage.kill_grace = timeout < 0 ? rules::kill_grace_max
                                 : std::min(in.seconds("StopTimeout", 10), rules::kill_grace_max);
  settings.await_reader = in.truth("AttachStdout", false) || in.truth("AttachStderr", false);
  marathon::read_container_labels(in);
  in.skip({"AttachStdin", "AttachStdout", "AttachStderr", "StdinOnce", "ArgsEscaped", "OnBuild",
           "Shell"});
}

// Returns a number of GPUs. An id is an index, a UUID, or a CDI name such as "nvidia.com/gpu=0".
double read_gpu_request(ObjectReader& in) {
  const std::vector<std::string> ids = in.texts("DeviceIDs");
  const double count = in.number("Count", 0);
  in.skip({"Driver", "Capabilities"});
  in.finish();
  if (ids.empty()) {
    if (count < 1)
      in.note("Count", "is no number of GPUs, so the container gets one; use --gpus N");
    return std::max(count, 1.0);
  }
  for (const std::string& id : ids) {
    if (id.find('=') != id.npos && id.find("/gpu=") == id.npos)
      in.fatal("DeviceIDs", "has " + id + ", which is no GPU; use a device's path, or --gpus N");
  }
  in.note("DeviceIDs", "counts as --gpus " + std::to_string(ids.size()) +
                           ", because the agent chooses the GPUs; use --gpus N");
  return static_cast<double>(ids.size());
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
  if (cpus <= 0) stage.assumed_resources.set("cpus", stage.resources.cpus());
  set_memory(stage, host.number("MemoryReservation", 0) / (1 << 20),
             host.number("Memory", 0) / (1 << 20));
  stage.settings.cpuset = host.text("CpusetCpus");
  if (host.number("PidsLimit", 0) > 0)
    stage.settings.processes_max = host.whole("PidsLimit", 0, 1'000'000'000);
  double gpus = 0;
  host.each("DeviceRequests", [&](const Json& item, const std::string& place) {
    ObjectReader in(item, place, host.findings());
    gpus += read_gpu_request(in);
  });
  if (gpus > 0) stage.resources.set("gpus", amount(gpus));
  warn_if_set(host, {"CpuShares", "CpusetMems", "MemorySwap", "MemorySwappiness", "KernelMemory",
                     "KernelMemoryTCP", "OomKillDisable", "OomScoreAdj", "BlkioWeight",
                     "CgroupParent", "Annotations"});
}

container::ContainerOptions read_container_options(ObjectReader& in, ObjectReader& host) {
  container::ContainerOptions options{.init = host.truth("Init", false),
                                      .tty = in.truth("Tty", false),
                                      .stdin_open = in.truth("OpenStdin", false),
                                      .privileged = host.truth("Privileged", false),
                                      .read_only = host.truth("ReadonlyRootfs", false),
                                      .cap_add = host.texts("CapAdd"),
                                      .cap_drop = host.texts("CapDrop"),
                                      .security_options = host.texts("SecurityOpt"),
                                      .groups = host.texts("GroupAdd"),
                                      .ulimits = read_ulimit_options(host),
                                      .shm_size = host.number("ShmSize", 0),
                                      .sysctls = host.map("Sysctls"),
                                      .hostname = in.text("Hostname"),
                                      .domainname = in.text("Domainname"),
                                      .dns = host.texts("Dns"),
                                      .dns_search = host.texts("DnsSearch"),
                                      .dns_options = host.texts("DnsOptions"),
                                      .pid_mode = host.text("PidMode"),
                                      .ipc_mode = host.text("IpcMode"),
                                      .uts_mode = host.text("UTSMode"),
                                      .userns_mode = host.text("UsernsMode"),
                                      .cgroup_mode = host.text("CgroupnsMode"),
                                      .runtime = host.text("Runtime"),
                                      .log_driver = ObjectReader(host, "LogConfig").text("Type")};
  // The body has the image's check already.
  if (auto health = read_health_options(in, CheckPurpose::readiness); !health.test.empty())
    options.health = std::move(health);
  if (options.shm_size == default_shm_size) options.shm_size = 0;
  for (const std::string& entry : host.texts("ExtraHosts"))
    options.extra_hosts.push_back(container::parse_host_entry(entry));
  host.each("Devices", [&](const Json& item, const std::string& place) {
    ObjectReader device(item, place, host.findings());
    options.devices.push_back({device.text("PathOnHost"), device.text("PathInContainer"),
                               device.text("CgroupPermissions")});
  });
  if (const std::string mode = host.text("Isolation"); !mode.empty() && mode != "default")
    host.refuse("Isolation", "is " + mode + ", which is not supported");
  return options;
}

void apply_container_options(ObjectReader& in, ObjectReader& host, container::ProcessModel model,
                             StageSpec& stage) {
  using container::Option;
  container::ContainerOptions options = read_container_options(in, host);
  options.model = model;
  options.has_gpus = stage.resources.scalar("gpus") > Scalar();
  if (options.runtime == "nvidia" && !options.has_gpus) {
    host.refuse("Runtime", "is nvidia, but the container has no GPUs; add --gpus N");
    options.runtime.clear();
  }
  container::report_losses(
      container::apply_options(options, stage.settings, stage.command.environment),
      container::LossAudience::api, in,
      {{Option::health, "Healthcheck/Test"},
       {Option::privileged, "HostConfig/Privileged"},
       {Option::cap_add, "HostConfig/CapAdd"},
       {Option::cap_drop, "HostConfig/CapDrop"},
       {Option::security_options, "HostConfig/SecurityOpt"},
       {Option::ulimits, "HostConfig/Ulimits"},
       {Option::devices, "HostConfig/Devices"},
       {Option::sysctls, "HostConfig/Sysctls"},
       {Option::extra_hosts, "HostConfig/ExtraHosts"},
       {Option::pid_mode, "HostConfig/PidMode"},
       {Option::ipc_mode, "HostConfig/IpcMode"},
       {Option::uts_mode, "HostConfig/UTSMode"},
       {Option::userns_mode, "HostConfig/UsernsMode"},
       {Option::cgroup_mode, "HostConfig/CgroupnsMode"},
       {Option::runtime, "HostConfig/Runtime"},
       {Option::log_driver, "HostConfig/LogConfig/Type"}});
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
  // An agent that stops with its tasks is like a restart of Docker's daemon.
  config.job.stages.front().attempts_max = rules::attempts_limit;
  settings.retry_on = {"killed_on_agent"};
}

void read_container_networks(ObjectReader& in, ObjectReader& host, ContainerConfig& config) {
  NetworkSettings& network = config.job.stages.front().settings.network;
  config.port_ranges = read_port_bindings(in, host, network);
  network.mac_address = in.text("MacAddress");
  host.texts("Links");  // Each start resolves them.
  std::string mode = host.text("NetworkMode");
  if (in.truth("NetworkDisabled", false)) mode = "none";
  if (mode.starts_with("container:"))
    host.refuse("NetworkMode", "cannot name another container; connect both to one network");
  if (!mode.empty() && mode != "default") config.networks.push_back({.network = mode});
  ObjectReader networking(in, "NetworkingConfig");
  ObjectReader endpoints(networking, "EndpointsConfig");
  if (const Json* all = networking.take("EndpointsConfig"); all != nullptr && all->is_object()) {
    for (const auto& [name, unused] : all->items())
      config.networks.push_back(read_endpoint(endpoints, name));
  }
  if (config.networks.empty()) config.networks.push_back({.network = "bridge"});
  network.mode =
      config.networks.front().network == "host" ? NetworkMode::host : NetworkMode::cluster;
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

Result<ContainerConfig> read_container_body(const ContainerBody& body, const std::string& id) {
  ContainerConfig config;
  StageSpec& stage = config.job.stages.emplace_back(StageSpec{.name = "main"});
  Findings findings;
  ObjectReader in(body.json, "", findings);
  ObjectReader host(in, "HostConfig");
  read_container_program(in, stage);
  take_container_constraints(stage);
  read_container_resources(host, stage);
  read_container_restarts(host, config);
  read_container_networks(in, host, config);
  config.volumes = read_mounts(host, id, stage.settings);
  read_anonymous_volumes(in, id, stage.settings);
  for (const VolumeMount& mount : stage.settings.volumes) {
    if (is_own_volume(id, mount)) config.volumes[mount.source]["Status"] = {{"Anonymous", true}};
  }
  apply_container_options(in, host, body.model, stage);
  host.skip({"ConsoleSize", "ContainerIDFile"});
  host.finish();
  in.finish();
  if (!body.is_strict) findings.clear();
  auto warnings = warnings_of(body.json, findings);
  if (!warnings) return warnings.error();
  config.warnings = *std::move(warnings);
  return config;
}

// As in Docker's API before 1.52, a port without bindings gets any port of the host.
void fill_empty_port_bindings(Json& body) {
  if (!field_in(field_in(body, "HostConfig"), "PortBindings").is_object()) return;
  for (Json& bindings : body["HostConfig"]["PortBindings"]) {
    if (bindings.empty()) bindings = Json::array({{{"HostIp", ""}, {"HostPort", ""}}});
  }
}

}  // namespace

Json with_image_defaults(Json body, const Json& image, const std::string& id) {
  for (const char* name : {"Cmd", "Entrypoint"}) {
    if (body[name].is_string()) body[name] = Json::array({body[name]});
  }
  if (body["Entrypoint"].empty() && body["Cmd"].empty()) body["Cmd"] = field_in(image, "Cmd");
  if (body["Entrypoint"].is_null()) body["Entrypoint"] = field_in(image, "Entrypoint");
  if (!is_really_set(body["Entrypoint"])) body["Entrypoint"] = nullptr;
  for (const char* name : {"User", "WorkingDir", "StopSignal"}) {
    if (!is_really_set(body[name])) body[name] = text_in(image, name);
  }
  const Json& host = field_in(body, "HostConfig");
  const bool has_machine_name =
      text_in(host, "NetworkMode") == "host" || text_in(host, "UTSMode") == "host";
  if (!is_really_set(body["Hostname"])) body["Hostname"] = has_machine_name ? "" : id.substr(0, 12);
  for (const std::string name : {"Labels", "Healthcheck"}) {
    for (const auto& item : field_in(image, name).items()) {
      if (!body[name].is_null() && !body[name].is_object()) break;
      Json& own = body[name][item.key()];
      if (name == "Labels" ? own.is_null() : !is_really_set(own)) own = item.value();
    }
  }
  for (const char* name : {"ExposedPorts", "Volumes"}) {
    if (field_in(image, name).is_object() && (body[name].is_null() || body[name].is_object()))
      body[name].update(field_in(image, name));
  }
  fill_empty_port_bindings(body);
  if (body["Env"].is_null()) body["Env"] = Json::array();
  const std::vector<std::string> own = texts_in(body, "Env");
  const auto name_of = [](const std::string& variable) {
    return variable.substr(0, variable.find('='));
  };
  for (const std::string& variable : texts_in(image, "Env")) {
    if (body["Env"].is_array() && std::ranges::count(own, name_of(variable), name_of) == 0)
      body["Env"].push_back(variable);
  }
  return body;
}

EndpointConfig read_endpoint(ObjectReader& parent, const std::string& field) {
  ObjectReader in(parent, field);
  EndpointConfig endpoint{field, in.texts("Aliases"), in.text("MacAddress")};
  if (const auto links = in.texts("Links"); !links.empty()) endpoint.options["Links"] = links;
  if (const auto options = in.map("DriverOpts"); !options.empty())
    endpoint.options["DriverOpts"] = options;
  if (const Json* addresses = in.take("IPAMConfig");
      addresses != nullptr && is_really_set(*addresses))
    in.refuse("IPAMConfig",
              "is not supported: each agent assigns the addresses of its containers; use an alias");
  return endpoint;
}

Result<ContainerConfig> convert_container(const Json& body, const std::string& id) {
  return read_container_body({.json = canonical_body("/containers/create", body)}, id);
}

Result<ContainerConfig> convert_stored_container(const Json& record, const std::string& id) {
  return read_container_body(current_container_body(record), id);
}

}  // namespace cluster::docker
