// Reads Mesos' description of a container: image, network, volumes, Linux settings.
#include <algorithm>
#include <utility>

#include "adapters/container/option_syntax.hpp"
#include "adapters/mesos/ids.hpp"
#include "adapters/scheduler_api/task_spec.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::gateway {
namespace {

using container::ContainerOptions;
using container::Severity;
using mesos::ContainerInfo;

constexpr std::size_t ports_max = 1000;  // For one task.

Error refuse_container(std::string why) { return {Errc::invalid_argument, std::move(why)}; }

// The cluster's nth mapping belongs to the nth port of the task's resources.
template <class Mappings>
Result<void> read_ports(const Mappings& mappings, TaskSpec& spec) {
  const std::vector<std::uint64_t> ports = first_ports(spec.resources, ports_max);
  auto& mapped = spec.settings.network.ports;
  for (const auto& mapping : mappings) {
    const auto at = std::ranges::find(ports, mapping.host_port());
    if (at == ports.end()) {
      return refuse_container("The host port " + std::to_string(mapping.host_port()) +
                              " of a port mapping is not among the task's resources");
    }
    const auto index = static_cast<std::size_t>(at - ports.begin());
    if (index < mapped.size() && mapped[index].port != 0) {
      return refuse_container("The host port " + std::to_string(mapping.host_port()) +
                              " is mapped twice; use a separate port for each mapping");
    }
    mapped.resize(std::max(mapped.size(), index + 1));
    mapped[index].port = static_cast<std::uint16_t>(mapping.container_port());
    if (!mapping.protocol().empty()) mapped[index].protocol = mapping.protocol();
  }
  return {};
}

Result<void> read_network(const ContainerInfo& container, TaskSpec& spec) {
  using Docker = ContainerInfo::DockerInfo;
  NetworkSettings& network = spec.settings.network;
  if (container.network_infos_size() > 1)
    return refuse_container("A task can join only one network");
  for (const mesos::NetworkInfo& info : container.network_infos()) {
    const auto is_special = [](const mesos::NetworkInfo::IPAddress& one) {
      return !one.ip_address().empty() || one.protocol() != mesos::NetworkInfo::IPv4;
    };
    if (info.groups_size() > 0 || std::ranges::any_of(info.ip_addresses(), is_special))
      return refuse_container("Network groups, fixed addresses and IPv6 are not supported");
  }
  const bool has_name =
      container.network_infos_size() > 0 && !container.network_infos(0).name().empty();
  if (has_name) {
    network.mode = NetworkMode::cni;
    network.name = container.network_infos(0).name();
  } else if (container.type() == ContainerInfo::DOCKER) {
    switch (container.docker().network()) {
      case Docker::BRIDGE: network.mode = NetworkMode::bridge; break;
      case Docker::NONE: network.mode = NetworkMode::none; break;
      case Docker::USER:
        return refuse_container("The network USER needs the name of a network in network_infos");
      default: break;
    }
  }
  if (network.mode != NetworkMode::bridge && network.mode != NetworkMode::cni) return {};
  if (container.has_docker()) return read_ports(container.docker().port_mappings(), spec);
  if (!has_name) return {};
  return read_ports(container.network_infos(0).port_mappings(), spec);
}

// Returns the place of a volume. A relative path is one in the sandbox, which is also where volumes
// of tasks without an image are.
std::string target_of(const std::string& path, const TaskSettings& settings) {
  if (path.starts_with('/')) return path;
  return (settings.image.empty() ? "/" : "/mnt/mesos/sandbox/") + path;
}

// A directory of the agent in the place of external storage would lose the data on another agent.
Result<void> check_volume_driver(const std::string& driver) {
  if (driver.empty() || driver == "local") return {};
  return refuse_container("The volume driver '" + driver + "' is not supported by this cluster");
}

// With `has_driver`, a relative host path is the name of a volume, as for Docker.
Result<void> read_volume(const mesos::Volume& volume, bool has_driver, TaskSpec& spec) {
  using Source = mesos::Volume::Source;
  if (volume.source().host_path().mount_propagation().mode() ==
      mesos::MountPropagation::BIDIRECTIONAL)
    return refuse_container("The mount propagation BIDIRECTIONAL is not supported");
  VolumeMount mount{.target = target_of(volume.container_path(), spec.settings),
                    .read_only = volume.mode() == mesos::Volume::RO};
  std::string host_path = volume.host_path();
  if (volume.source().type() == Source::HOST_PATH) host_path = volume.source().host_path().path();
  const std::string& path = volume.container_path();
  if (spec.settings.image.empty() && path.starts_with('/') && path != host_path &&
      volume.source().type() != Source::SECRET) {
    return refuse_container("The volume at '" + path +
                            "' needs an image, or a path that is relative to the sandbox");
  }
  if (!host_path.empty()) {
    // A relative path is one in the sandbox.
    mount.kind = host_path.starts_with('/') ? VolumeKind::host
                 : has_driver               ? VolumeKind::persistent
                                            : VolumeKind::sandbox;
    mount.source = host_path;
  } else if (volume.source().type() == Source::SANDBOX_PATH &&
             volume.source().sandbox_path().type() != Source::SandboxPath::PARENT) {
    mount.kind = VolumeKind::sandbox;
    mount.source = volume.source().sandbox_path().path();
  } else if (volume.source().type() == Source::DOCKER_VOLUME) {
    const Source::DockerVolume& docker = volume.source().docker_volume();
    if (auto known = check_volume_driver(docker.driver()); !known) return known;
    if (docker.driver_options().parameter_size() > 0)
      return refuse_container("The driver_options of the volume '" + docker.name() +
                              "' are not supported");
    mount.kind = VolumeKind::persistent;
    mount.source = docker.name();
  } else if (volume.source().type() == Source::SECRET && volume.source().secret().has_reference()) {
    spec.settings.secrets.push_back(
        {.name = volume.source().secret().reference().name(), .file = mount.target});
    return {};
  } else {
    return refuse_container("The volume at '" + volume.container_path() +
                            "' has a source that this cluster does not support");
  }
  spec.settings.volumes.push_back(std::move(mount));
  return {};
}

// A task has one set of capabilities, which is also its bounding set.
Result<void> read_capabilities(const mesos::LinuxInfo& info, ContainerOptions& options) {
  const bool has_effective = info.has_effective_capabilities() || info.has_capability_info();
  if (!has_effective && !info.has_bounding_capabilities()) return {};
  if (options.privileged)
    return refuse_container("A privileged container cannot limit its capabilities");
  const auto& bounding = info.bounding_capabilities().capabilities();
  const auto& wanted = info.has_effective_capabilities()
                           ? info.effective_capabilities().capabilities()
                       : has_effective ? info.capability_info().capabilities()
                                       : bounding;
  options.cap_drop = {"ALL"};
  for (const int one : wanted) {
    const std::string& name =
        mesos::CapabilityInfo::Capability_Name(static_cast<mesos::CapabilityInfo::Capability>(one));
    if (info.has_bounding_capabilities() && std::ranges::count(bounding, one) == 0)
      return refuse_container("The effective capability " + name +
                              " is not among the bounding_capabilities");
    options.cap_add.push_back(name);
  }
  return {};
}

Result<void> read_linux(const mesos::LinuxInfo& info, ContainerOptions& options,
                        TaskSettings& settings) {
  constexpr double bytes_per_megabyte = 1 << 20;
  const bool has_image = !settings.image.empty();
  if (!info.seccomp().profile_name().empty()) {
    return refuse_container("The seccomp profile '" + info.seccomp().profile_name() +
                            "' is not supported; leave it out for the default filter");
  }
  if (info.seccomp().unconfined()) options.security_options.emplace_back("seccomp=unconfined");
  if (info.ipc_mode() == mesos::LinuxInfo::SHARE_PARENT) options.ipc_mode = "host";
  if (info.ipc_mode() == mesos::LinuxInfo::PRIVATE && !has_image)
    settings.isolate.push_back(LinuxNamespace::ipc);
  if (info.share_pid_namespace()) options.pid_mode = "host";
  if (info.has_share_pid_namespace() && !info.share_pid_namespace() && !has_image)
    settings.isolate.push_back(LinuxNamespace::pid);
  if (info.shm_size() > 0) {
    if (!has_image) return refuse_container("shm_size is supported only with an image");
    options.shm_size = info.shm_size() * bytes_per_megabyte;
  }
  return read_capabilities(info, options);
}

void read_limits(const mesos::RLimitInfo& limits, ContainerOptions& options) {
  constexpr std::size_t prefix_size = 5;  // "RLMT_"
  for (const auto& limit : limits.rlimits()) {
    options.ulimits.push_back(
        {.name = mesos::RLimitInfo::RLimit::Type_Name(limit.type()).substr(prefix_size),
         .soft = limit.has_soft() ? static_cast<double>(limit.soft()) : -1,
         .hard = limit.has_hard() ? static_cast<double>(limit.hard()) : -1});
  }
}

// The options of `docker run` that frameworks pass on.
Result<void> read_parameters(const ContainerInfo::DockerInfo& docker, ContainerOptions& options,
                             TaskSpec& spec) {
  for (const auto& parameter : docker.parameters()) {
    const auto loss = read_run_parameter(parameter.key(), parameter.value(), options, spec.settings,
                                         spec.command.environment);
    if (loss && loss->severity != Severity::note)
      return refuse_container("The docker parameter '" + parameter.key() + "' " +
                              (loss->is_unknown ? "is not supported by this cluster" : loss->what));
  }
  return {};
}

}  // namespace

void mount_volumes(const AgentResources& resources,
                   const google::protobuf::RepeatedPtrField<mesos::Resource>& given,
                   TaskSpec& spec) {
  for (const cluster::Volume& volume : resources.volumes) {
    if (volume.target.empty()) continue;
    const auto only_reads = [&](const mesos::Resource& one) {
      return one.disk().persistence().id() == mesos::persistence_id_of(volume.id.value()) &&
             one.disk().volume().mode() == mesos::Volume::RO;
    };
    spec.settings.volumes.push_back(
        {.kind = VolumeKind::persistent,
         .source = volume.id.value(),
         .target = target_of(volume.target, spec.settings),
         .read_only = volume.is_shared && std::ranges::any_of(given, only_reads)});
  }
}

Result<void> read_container(const ContainerInfo& container, TaskSpec& spec) {
  TaskSettings& settings = spec.settings;
  ContainerOptions options{.model = container::ProcessModel::native};
  if (container.type() == ContainerInfo::DOCKER) {
    if (!container.has_docker()) {
      return refuse_container("DockerInfo 'docker' is not set for DOCKER typed ContainerInfo");
    }
    settings.image = container.docker().image();
    if (auto known = check_volume_driver(container.docker().volume_driver()); !known) return known;
    options.privileged = container.docker().privileged();
    if (auto read = read_parameters(container.docker(), options, spec); !read) return read;
  } else if (container.mesos().has_image()) {
    if (container.mesos().image().type() != mesos::Image::DOCKER) {
      return refuse_container("Only images of the type DOCKER are supported");
    }
    settings.image = container.mesos().image().docker().name();
  }
  if (container.has_hostname()) options.hostname = container.hostname();
  if (container.has_tty_info()) options.tty = true;
  const bool has_driver = !container.docker().volume_driver().empty();
  for (const auto& volume : container.volumes()) {
    if (auto read = read_volume(volume, has_driver, spec); !read) return read;
  }
  if (auto read = read_linux(container.linux_info(), options, settings); !read) return read;
  read_limits(container.rlimit_info(), options);
  if (auto read = read_network(container, spec); !read) return read;
  // A framework cannot be warned.
  for (const container::Loss& loss : apply_options(options, settings, spec.command.environment)) {
    if (loss.severity != Severity::note)
      return refuse_container("An option of the container " + loss.what);
  }
  return {};
}

}  // namespace cluster::gateway
