// The one list of the fields of TaskSettings, with their names in JSON and in job files.
// Conversion, needs and tests are derived from it, so a new field is added here and to its struct
// only.
#pragma once

#include "base/shape.hpp"
#include "cluster/fields.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

CLUSTER_FIELDS_OF(PortMapping, name, port, protocol, service_port, host_port);
CLUSTER_FIELDS_OF(PublishedPort, address, port, target, protocol);
CLUSTER_FIELDS_OF(ServiceAliasPort, port, target, protocol, name);
CLUSTER_FIELDS_OF(ServiceAlias, name, ports, headless);
CLUSTER_FIELDS_OF(NetworkSettings, mode, name, ports, dns, hosts, names, near, aliases, publish,
                  search, route_unready, segments, internal, dns_options, links, mac_address);
CLUSTER_FIELDS_OF(ExternalVolume, driver, parameters, id, snapshot, file_system, mount_options);
CLUSTER_FIELDS_OF(VolumeMount, kind, source, target, read_only, size_max, shared, csi, map_ids,
                  create, sub_path, mode, owner, containers, keep, per_instance, no_exec, backup,
                  initial_files, must_exist);
CLUSTER_FIELDS_OF(Download, url, path, sha256, extract, keep_archive, executable, cache);
CLUSTER_FIELDS_OF(HealthCheck, kind, purpose, command, port, port_index, path, delay, grace,
                  interval, timeout, failures_max, start_interval);
CLUSTER_FIELDS_OF(ImageCheck, enabled, purpose, grace, interval, timeout, failures_max,
                  start_interval);
CLUSTER_FIELDS_OF(RestartPolicy, restarts_max, on_success, delay, delay_max, run_min, final_codes);
CLUSTER_FIELDS_OF(SecretUse, name, variable, file, mode, containers);
CLUSTER_FIELDS_OF(ConfigTemplate, path, text, source, on_change, containers);
CLUSTER_FIELDS_OF(TaskContainer, name, kind, image, command, image_entrypoint, environment, user,
                  directory, essential, checks, ignore_exit, own_privileges, read_only,
                  add_capabilities, drop_capabilities, new_privileges, seccomp, own_environment,
                  run_min, final_codes, time_max);
CLUSTER_FIELDS_OF(PlacementRule, attribute, rule, value, weight);
CLUSTER_FIELDS_OF(StageFiles, task, agent, path);
CLUSTER_FIELDS_OF(StageResults, stage, variable, wrap);
CLUSTER_FIELDS_OF(Upload, source, path, digest);
CLUSTER_FIELDS_OF(Submitter, name, groups, is_master, rights, project_rights);
CLUSTER_FIELDS_OF(ProcessLimit, soft, hard);

// `newer` is missing on purpose: its entries stand beside the others.
CLUSTER_FIELDS_OF(TaskSettings, image, image_entrypoint, user, directory, hostname, isolate,
                  read_only, add_capabilities, drop_capabilities, new_privileges, seccomp, limits,
                  processes_max, cpuset, devices, network, volumes, downloads, checks, restart,
                  time_max, secrets, templates, containers, is_executor, executor, placement,
                  stop_delay, stop_signal, unreachable_max, role, task_class | named("class"),
                  priority, gang, ordered, outputs, files_from, when, run_if, array, inputs,
                  running_max, keep_going, retry_on, retry_delay, retry_delay_max, stage_time_max,
                  standard_input, allow_from, uploads, results_from, project, cpu_burst, colocate,
                  builtin, at_most_once, colocate_resources, init, own_system_files, host_users,
                  hostname_suffix, domainname, groups, sysctls, volume_group, cpus_max,
                  image_volumes, image_check, keep_files, restart_when, restart_limit, await_reader,
                  mem_burst, confined, identity, identity_rights, identity_lifetime, submitter,
                  mem_max, ends_with_rank_0, reserved, file_owner);

template <>
struct Words<LinuxNamespace> {
  static constexpr std::array<std::string_view, 7> all{"pid",     "mount", "ipc",   "uts",
                                                       "network", "user",  "cgroup"};
};
template <>
struct Words<NetworkMode> {
  static constexpr std::array<std::string_view, 5> all{"host", "none", "bridge", "cni", "cluster"};
};
template <>
struct Words<VolumeKind> {
  static constexpr std::array<std::string_view, 4> all{"host", "persistent", "sandbox", "tmpfs"};
};
template <>
struct Words<StageCondition> {
  static constexpr std::array<std::string_view, 4> all{"succeeded", "failed", "ended",
                                                       "none_failed"};
};
template <>
struct Words<StandardInput> {
  static constexpr std::array<std::string_view, 5> all{"none", "client", "terminal", "open",
                                                       "open_terminal"};
};
template <>
struct Words<BuiltinCommand> {
  static constexpr std::array<std::string_view, 3> all{"none", "pause", "describe_image"};
};
template <>
struct Words<RestartCondition> {
  static constexpr std::array<std::string_view, 3> all{"always", "on_failure", "never"};
};
template <>
struct Words<ReservedResources> {
  static constexpr std::array<std::string_view, 3> all{"never", "prefer", "only"};
};
template <>
struct Words<HostnameSuffix> {
  static constexpr std::array<std::string_view, 3> all{"none", "index", "task"};
};
template <>
struct Words<CheckKind> {
  static constexpr std::array<std::string_view, 4> all{"command", "tcp", "http", "https"};
};
template <>
struct Words<CheckPurpose> {
  static constexpr std::array<std::string_view, 2> all{"liveness", "readiness"};
};

template <>
struct Words<ContainerKind> {
  static constexpr std::array<std::string_view, 2> all{"sidecar", "init"};
};

template <>
struct Words<PlacementOperator> {
  static constexpr std::array<std::string_view, 9> all{
      "is", "like", "unlike", "unique", "same", "spread", "at_most", "near", "apart"};
};

extern template const Shape& shape_of<TaskSettings>();

}  // namespace cluster
