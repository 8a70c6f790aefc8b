// Says what becomes of the fields of Docker Compose's files.
#pragma once

#include "adapters/import/document.hpp"

namespace cluster::importing::compose {

using enum Support;

inline constexpr std::string_view in_discovery =
    "services find each other by docs/applications/discovery.md";
inline constexpr std::string_view own_limits = "write cpus and mem";

inline constexpr FieldTable file_fields{
    "file",
    {{{converted, "name version include services volumes networks secrets configs x-cluster"},
      {unsupported, "models", "", true}}}};
inline constexpr FieldTable service_fields{
    "service",
    {{{converted,
       "image build command entrypoint environment env_file ports expose volumes volumes_from "
       "depends_on healthcheck deploy restart user working_dir hostname cap_add cap_drop "
       "privileged read_only security_opt tmpfs ulimits devices dns dns_search extra_hosts "
       "stop_grace_period stop_signal network_mode networks links container_name pids_limit "
       "cpuset mem_limit mem_reservation cpus scale profiles extends secrets configs init shm_size "
       "tty stdin_open cpu_period cpu_quota domainname ipc uts pid cgroup userns_mode runtime "
       "sysctls dns_opt group_add logging mac_address pull_policy x-cluster"},
      {without_effect, "platform", "images are for the agent's platform"},
      {without_effect, "labels annotations label_file develop isolation"},
      {without_effect, "attach", "`cluster logs` shows all output"},
      {unsupported,
       "cpu_count cpu_percent cpu_shares cpu_rt_runtime "
       "cpu_rt_period memswap_limit mem_swappiness",
       own_limits},
      {unsupported,
       "cgroup_parent blkio_config pre_stop "
       "oom_kill_disable oom_score_adj storage_opt"},
      {unsupported,
       "post_start external_links credential_spec device_cgroup_rules gpus "
       "provider models use_api_socket",
       "", true}}}};
inline constexpr FieldTable extension_fields{"x-cluster", {{{converted, "expose file_owner"}}}};
inline constexpr FieldTable build_fields{
    "build",
    {{{converted,
       "context dockerfile dockerfile_inline target args labels additional_contexts secrets "
       "no_cache pull tags"},
      {without_effect, "cache_from cache_to platforms provenance sbom isolation"},
      {unsupported, "network extra_hosts shm_size ulimits ssh privileged entitlements"}}}};
inline constexpr FieldTable env_file_fields{"env_file", {{{converted, "path required format"}}}};
inline constexpr FieldTable port_fields{
    "ports",
    {{{converted, "target published protocol name host_ip"},
      {without_effect, "mode app_protocol", "ports are published on all machines"}}}};
inline constexpr FieldTable network_fields{
    "networks",
    {{{converted, "driver internal name driver_opts"},
      {without_effect, "labels attachable enable_ipv4"},
      {unsupported, "external",
       "only this project is on it; `cluster projects set --allow` admits others"},
      {unsupported, "ipam enable_ipv6", "tasks get IPv4 addresses of the cluster's range"}}}};
inline constexpr FieldTable network_use_fields{
    "networks of a service",
    {{{converted, "aliases mac_address"},
      {without_effect, "priority gw_priority interface_name driver_opts",
       "a task has one interface"},
      {unsupported, "ipv4_address ipv6_address link_local_ips",
       "use the service's name instead of a fixed address", true}}}};
inline constexpr FieldTable dependency_fields{"depends_on",
                                              {{{converted, "condition required restart"}}}};
inline constexpr FieldTable healthcheck_fields{
    "healthcheck",
    {{{converted, "test interval timeout retries start_period start_interval disable"}}}};
inline constexpr FieldTable volume_fields{
    "volumes of a service",
    {{{converted, "type source target read_only tmpfs bind volume"},
      {without_effect, "consistency"},
      {unsupported, "image", "", true}}}};
inline constexpr FieldTable bind_fields{"bind",
                                        {{{converted, "create_host_path"},
                                          {without_effect, "selinux"},
                                          {unsupported, "propagation recursive"}}}};
inline constexpr FieldTable volume_option_fields{
    "volume",
    {{{converted, "subpath"},
      {without_effect, "labels"},
      {unsupported, "nocopy", "a new volume gets the image's files"}}}};
inline constexpr FieldTable tmpfs_fields{"tmpfs", {{{converted, "size mode"}}}};
inline constexpr FieldTable named_volume_fields{
    "volumes",
    {{{converted, "name external driver driver_opts x-cluster"}, {without_effect, "labels"}}}};
inline constexpr FieldTable storage_extension_fields{"x-cluster of the file or a volume",
                                                     {{{converted, "backup"}}}};
inline constexpr FieldTable backup_fields{
    "backup", {{{converted, "every keep to credentials_secret disabled"}}}};
inline constexpr FieldTable value_fields{
    "secrets, configs",
    {{{converted, "file environment content external name"},
      {unsupported, "driver driver_opts template_driver labels"}}}};
inline constexpr FieldTable value_use_fields{
    "secrets and configs of a service",
    {{{converted, "source target mode"},
      {without_effect, "uid gid", "all users within the task can read the file"}}}};
inline constexpr FieldTable device_use_fields{"devices",
                                              {{{converted, "source target permissions"}}}};
inline constexpr FieldTable logging_fields{
    "logging",
    {{{converted, "driver"}, {without_effect, "options", "`cluster logs` shows all output"}}}};
inline constexpr FieldTable ulimit_fields{"ulimits", {{{converted, "soft hard"}}}};

inline constexpr FieldTable deploy_fields{
    "deploy",
    {{{converted, "replicas mode resources restart_policy update_config placement endpoint_mode"},
      {without_effect, "labels", in_discovery},
      {unsupported, "rollback_config", "going back follows the same rules as a deployment"}}}};
inline constexpr FieldTable resources_fields{"resources", {{{converted, "limits reservations"}}}};
inline constexpr FieldTable limits_fields{
    "limits, reservations",
    {{{converted, "cpus memory pids devices"}, {unsupported, "generic_resources"}}}};
inline constexpr FieldTable device_fields{
    "devices of reservations",
    {{{converted, "capabilities count"}, {unsupported, "driver device_ids options"}}}};
inline constexpr FieldTable restart_fields{
    "restart_policy",
    {{{converted, "condition max_attempts"},
      {without_effect, "delay window", "the cluster decides when a task starts again"}}}};
inline constexpr FieldTable update_fields{
    "update_config",
    {{{converted, "parallelism failure_action monitor order"},
      {unsupported, "delay max_failure_ratio", "write deployment.batches and deployment.pause"}}}};
inline constexpr FieldTable placement_fields{
    "placement", {{{converted, "constraints preferences max_replicas_per_node"}}}};
inline constexpr FieldTable preference_fields{"preferences", {{{converted, "spread"}}}};

inline constexpr const FieldTable* all_fields[] = {&file_fields,
                                                   &service_fields,
                                                   &extension_fields,
                                                   &build_fields,
                                                   &network_fields,
                                                   &network_use_fields,
                                                   &env_file_fields,
                                                   &port_fields,
                                                   &dependency_fields,
                                                   &healthcheck_fields,
                                                   &volume_fields,
                                                   &bind_fields,
                                                   &volume_option_fields,
                                                   &tmpfs_fields,
                                                   &named_volume_fields,
                                                   &value_fields,
                                                   &value_use_fields,
                                                   &device_use_fields,
                                                   &ulimit_fields,
                                                   &deploy_fields,
                                                   &resources_fields,
                                                   &limits_fields,
                                                   &device_fields,
                                                   &restart_fields,
                                                   &update_fields,
                                                   &placement_fields,
                                                   &preference_fields,
                                                   &logging_fields,
                                                   &storage_extension_fields,
                                                   &backup_fields};

}  // namespace cluster::importing::compose
