#include "adapters/docker/common/body_schema.hpp"

#include <algorithm>
#include <string>

#include "base/text/lower_case.hpp"

namespace cluster::docker {
namespace {

// "Key:type" has an object or a list of them, and "Key:*type" a map. "+type" adds that type's keys.
struct BodyType {
  std::string_view name;
  std::string_view keys;
};

constexpr BodyType body_types[] = {
    {"/containers/create", "+config HostConfig:host NetworkingConfig:networking"},
    {"/commit", "+config"},
    {"/containers/*/update", "+resources RestartPolicy:restart"},
    {"/containers/*/exec",
     "User Privileged Tty ConsoleSize AttachStdin AttachStdout AttachStderr DetachKeys Env "
     "WorkingDir Cmd"},
    {"/exec/*/start", "Detach Tty ConsoleSize"},
    {"/networks/create",
     "Name Driver Scope EnableIPv4 EnableIPv6 IPAM:ipam Internal Attachable Ingress ConfigOnly "
     "ConfigFrom Options Labels"},
    {"/networks/*/connect", "Container EndpointConfig:endpoint"},
    {"/networks/*/disconnect", "Container Force"},
    {"/volumes/create", "Name Driver DriverOpts Labels ClusterVolumeSpec"},
    {"/services/create", "+service"},
    {"/services/*/update", "+service"},
    {"/secrets/create", "+secret"},
    {"/secrets/*/update", "+secret"},
    {"/configs/create", "+secret"},
    {"/configs/*/update", "+secret"},
    {"/nodes/*/update", "Name Labels Role Availability"},
    {"config",
     "Hostname Domainname User AttachStdin AttachStdout AttachStderr ExposedPorts Tty OpenStdin "
     "StdinOnce Env Cmd Healthcheck:health ArgsEscaped Image Volumes WorkingDir Entrypoint "
     "NetworkDisabled MacAddress OnBuild Labels StopSignal StopTimeout Shell"},
    {"health", "Test Interval Timeout StartPeriod StartInterval Retries"},
    {"host",
     "+resources Binds ContainerIDFile LogConfig:log NetworkMode PortBindings:*binding "
     "RestartPolicy:restart AutoRemove VolumeDriver VolumesFrom ConsoleSize Annotations CapAdd "
     "CapDrop CgroupnsMode Dns DnsOptions DnsSearch ExtraHosts GroupAdd IpcMode Cgroup Links "
     "OomScoreAdj PidMode Privileged PublishAllPorts ReadonlyRootfs SecurityOpt StorageOpt Tmpfs "
     "UTSMode UsernsMode ShmSize Sysctls Runtime Isolation Mounts:mount MaskedPaths ReadonlyPaths "
     "Init"},
    {"resources",
     "CpuShares Memory NanoCpus CgroupParent BlkioWeight BlkioWeightDevice BlkioDeviceReadBps "
     "BlkioDeviceWriteBps BlkioDeviceReadIOps BlkioDeviceWriteIOps CpuPeriod CpuQuota "
     "CpuRealtimePeriod CpuRealtimeRuntime CpusetCpus CpusetMems Devices:device DeviceCgroupRules "
     "DeviceRequests:gpu KernelMemory KernelMemoryTCP MemoryReservation MemorySwap "
     "MemorySwappiness OomKillDisable PidsLimit Ulimits:ulimit CpuCount CpuPercent IOMaximumIOps "
     "IOMaximumBandwidth"},
    {"log", "Type Config"},
    {"binding", "HostIp HostPort"},
    {"restart", "Name MaximumRetryCount"},
    {"device", "PathOnHost PathInContainer CgroupPermissions"},
    {"gpu", "Driver Count DeviceIDs Capabilities Options"},
    {"ulimit", "Name Soft Hard"},
    {"mount",
     "Type Source Target ReadOnly Consistency BindOptions:bind VolumeOptions:volume "
     "TmpfsOptions:tmpfs ImageOptions ClusterOptions"},
    {"bind",
     "Propagation NonRecursive CreateMountpoint ReadOnlyNonRecursive ReadOnlyForceRecursive"},
    {"volume", "NoCopy Labels Subpath DriverConfig:driver"},
    {"tmpfs", "SizeBytes Mode Options"},
    {"driver", "Name Options"},
    {"networking", "EndpointsConfig:*endpoint"},
    {"endpoint", "IPAMConfig Links Aliases MacAddress DriverOpts GwPriority"},
    {"ipam", "Driver Options Config:pool"},
    {"pool", "Subnet IPRange Gateway AuxiliaryAddresses"},
    {"secret", "Name Labels Data Driver:driver Templating:driver"},
    {"service",
     "Name Labels TaskTemplate:task Mode:mode UpdateConfig:update RollbackConfig:update "
     "Networks:attachment EndpointSpec:ports"},
    {"task",
     "ContainerSpec:container PluginSpec NetworkAttachmentSpec Resources:requirements "
     "RestartPolicy:policy Placement:placement Networks:attachment LogDriver:driver ForceUpdate "
     "Runtime"},
    {"container",
     "Image Labels Command Args Hostname Env Dir User Groups Privileges:privileges Init StopSignal "
     "TTY OpenStdin ReadOnly Mounts:mount StopGracePeriod Healthcheck:health Hosts DNSConfig:dns "
     "Secrets:reference Configs:reference Isolation Sysctls CapabilityAdd CapabilityDrop "
     "Ulimits:ulimit OomScoreAdj"},
    {"privileges",
     "CredentialSpec SELinuxContext:selinux Seccomp:profile AppArmor:profile NoNewPrivileges"},
    {"selinux", "Disable User Role Type Level"},
    {"profile", "Mode Profile"},
    {"dns", "Nameservers Search Options"},
    {"reference", "File:file Runtime SecretID SecretName ConfigID ConfigName"},
    {"file", "Name UID GID Mode"},
    {"requirements", "Limits:amounts Reservations:amounts SwapBytes MemorySwappiness"},
    {"amounts", "NanoCPUs MemoryBytes Pids GenericResources:generic"},
    {"generic", "NamedResourceSpec:kind DiscreteResourceSpec:kind"},
    {"kind", "Kind Value"},
    {"policy", "Condition Delay MaxAttempts Window"},
    {"placement", "Constraints Preferences:preference MaxReplicas Platforms:platform"},
    {"preference", "Spread:spread"},
    {"spread", "SpreadDescriptor"},
    {"platform", "Architecture OS"},
    {"attachment", "Target Aliases DriverOpts"},
    {"mode", "Replicated:replicas Global ReplicatedJob:job GlobalJob"},
    {"replicas", "Replicas"},
    {"job", "MaxConcurrent TotalCompletions"},
    {"update", "Parallelism Delay FailureAction Monitor MaxFailureRatio Order"},
    {"ports", "Mode Ports:port"},
    {"port", "Name Protocol TargetPort PublishedPort PublishMode"},
};

std::string_view keys_of_type(std::string_view type) {
  const auto* found = std::ranges::find(body_types, type, &BodyType::name);
  return found == std::end(body_types) ? "" : found->keys;
}

// Returns the entry "Key" or "Key:type", or "".
std::string_view find_body_key(std::string_view type, const std::string& lower) {
  for (std::string_view rest = keys_of_type(type); !rest.empty();) {
    std::string_view entry = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(entry.size() + 1, rest.size()));
    if (entry.starts_with('+')) entry = find_body_key(entry.substr(1), lower);
    const std::string_view key = entry.substr(0, entry.find(':'));
    if (key.size() == lower.size() && lower_case(key) == lower) return entry;
  }
  return {};
}

Json canonical_value(std::string_view type, const Json& value) {
  if (!value.is_structured()) return value;
  Json result(value.type());
  for (const auto& item : value.items()) {
    if (value.is_array()) {
      result.push_back(canonical_value(type, item.value()));
    } else if (type.starts_with('*')) {
      result[item.key()] = canonical_value(type.substr(1), item.value());
    } else if (const auto entry = find_body_key(type, lower_case(item.key())); !entry.empty()) {
      const std::size_t colon = entry.find(':');
      Json& member = result[std::string(entry.substr(0, colon))];
      if (item.value().is_null()) continue;  // Another spelling may have the value.
      member = colon == entry.npos ? item.value()
                                   : canonical_value(entry.substr(colon + 1), item.value());
    }
  }
  return result;
}

}  // namespace

Json canonical_body(std::string_view route, const Json& body) {
  return keys_of_type(route).empty() ? body : canonical_value(route, body);
}

}  // namespace cluster::docker
