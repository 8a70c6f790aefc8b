// Says what becomes of the fields of Nomad's jobs, by their names in job files.
#pragma once

#include "adapters/import/document.hpp"

namespace cluster::importing::nomad {

using enum Support;

inline constexpr std::string_view by_nomad = "Nomad writes it";
inline constexpr std::string_view own_way =
    "the cluster itself decides when and where a task runs again";
inline constexpr std::string_view in_discovery =
    "clients and load balancers find services otherwise (docs/applications/discovery.md)";
inline constexpr std::string_view no_vault = "write secrets";

inline constexpr FieldTable file_fields{"file", {{{converted, "job"}}}};
inline constexpr FieldTable job_fields{
    "job",
    {{{converted,
       "name id type group task datacenters constraint affinity spread update meta periodic "
       "parameterized stop reschedule namespace"},
      {without_effect, "priority", "jobs have no priorities"},
      {without_effect, "region node_pool", "there is one of them"},
      {without_effect, "migrate all_at_once", own_way},
      {without_effect,
       "status status_description version version_tag stable submit_time create_index modify_index "
       "job_modify_index parent_id dispatched payload nomad_token_id consul_token vault_token "
       "vault_namespace consul_namespace dispatch_idempotency_token ui",
       by_nomad},
      {unsupported, "vault", no_vault},
      {unsupported, "consul multiregion"}}}};
inline constexpr FieldTable periodic_fields{
    "periodic",
    {{{converted, "cron crons spec specs time_zone enabled prohibit_overlap"},
      {without_effect, "spec_type", by_nomad}}}};
inline constexpr FieldTable parameterized_fields{
    "parameterized",
    {{{converted, "meta_required meta_optional"},
      {unsupported, "payload", "write what it contains as a parameter"}}}};
inline constexpr FieldTable constraint_fields{
    "constraint, affinity",
    {{{converted,
       "attribute operator value weight distinct_hosts distinct_property regexp version "
       "semver set_contains"}}}};
inline constexpr FieldTable spread_fields{
    "spread",
    {{{converted, "attribute weight"}, {unsupported, "target", "instances are divided evenly"}}}};
inline constexpr FieldTable update_fields{
    "update",
    {{{converted,
       "max_parallel min_healthy_time progress_deadline canary auto_promote auto_revert"},
      {without_effect, "stagger health_check healthy_deadline",
       "new instances replace old ones as soon as they are ready"}}}};

inline constexpr FieldTable group_fields{
    "group",
    {{{converted,
       "name count constraint affinity spread network service restart update task volume "
       "ephemeral_disk meta shutdown_delay max_client_disconnect disconnect scaling reschedule"},
      {without_effect, "migrate prevent_reschedule_on_lost", own_way},
      {unsupported, "vault", no_vault},
      {unsupported, "consul stop_after_client_disconnect"}}}};
inline constexpr FieldTable disconnect_fields{
    "disconnect",
    {{{converted, "lost_after"},
      {without_effect, "replace reconcile stop_on_client_after", own_way}}}};
inline constexpr FieldTable scaling_fields{
    "scaling", {{{converted, "min max enabled"}, {unsupported, "policy", "write scaling.rules"}}}};
inline constexpr FieldTable disk_fields{
    "ephemeral_disk",
    {{{without_effect, "size", "`disk` would limit what a task writes"},
      {unsupported, "sticky migrate",
       "the files of an instance end with it; write a persistent volume"}}}};
inline constexpr FieldTable volume_fields{
    "volume",
    {{{converted, "name type source read_only"},
      {unsupported, "access_mode attachment_mode", "a volume is a directory of a machine"},
      {unsupported, "per_alloc", "all instances on a machine would write to one volume", true},
      {unsupported, "mount_options sticky", "a volume is a directory of a machine"}}}};
inline constexpr FieldTable network_fields{
    "network",
    {{{converted, "mode port dynamic_ports reserved_ports dns hostname"},
      {without_effect, "mbits device cidr ip", "the network is not divided"},
      {unsupported, "cni"}}}};
inline constexpr FieldTable port_fields{
    "port",
    {{{converted, "name label static value to"},
      {unsupported, "host_network", "the port would be open at all addresses", true},
      {unsupported, "ignore_collision", "ports are those of the machine"}}}};
inline constexpr FieldTable dns_fields{
    "dns", {{{converted, "servers"}, {unsupported, "searches options"}}}};
inline constexpr FieldTable service_fields{
    "service",
    {{{converted, "name port check"},
      {without_effect,
       "provider address_mode address on_update task task_name cluster enable_tag_override "
       "canary_tags meta canary_meta tagged_addresses weights kind identity namespace",
       in_discovery},
      {unsupported, "tags", in_discovery},
      {unsupported, "connect", "tasks connect to each other directly"}}}};
inline constexpr FieldTable check_fields{
    "check",
    {{{converted, "type path port interval timeout command args protocol check_restart method"},
      {without_effect,
       "name address_mode on_update task task_name expose initial_status "
       "success_before_passing failures_before_critical failures_before_warning",
       "the agent checks the task itself"},
      {unsupported,
       "header body notes grpc_service grpc_use_tls tls_skip_verify tls_server_name"}}}};
inline constexpr FieldTable check_restart_fields{
    "check_restart",
    {{{converted, "limit grace"},
      {without_effect, "ignore_warnings", "a check succeeds or fails"}}}};
inline constexpr FieldTable restart_fields{
    "restart",
    {{{converted, "attempts delay"},
      {without_effect, "interval mode", own_way},
      {without_effect, "render_templates", "tasks have no templates"}}}};

inline constexpr FieldTable reschedule_fields{
    "reschedule",
    {{{converted, "attempts delay delay_function max_delay unlimited"},
      {without_effect, "interval", own_way}}}};

inline constexpr FieldTable task_fields{
    "task",
    {{{converted,
       "name driver config env meta user kill_timeout kill_signal leader lifecycle resources "
       "artifact service template volume_mount constraint affinity restart shutdown_delay"},
      {without_effect, "logs log_config", "`cluster logs` shows all output"},
      {unsupported, "vault identity identities secret", no_vault},
      {unsupported, "dispatch_payload", "give the job its input as variables or downloads", true},
      {unsupported, "csi_plugin scaling schedule action actions consul kind"}}}};
inline constexpr FieldTable lifecycle_fields{"lifecycle", {{{converted, "hook sidecar"}}}};
inline constexpr FieldTable resources_fields{
    "resources",
    {{{converted, "cpu cores memory memory_max network device"},
      {without_effect, "disk iops", "`disk` would limit what a task writes"},
      {unsupported, "numa secrets"}}}};
inline constexpr FieldTable device_fields{
    "device", {{{converted, "name count"}, {unsupported, "constraint affinity"}}}};
inline constexpr FieldTable artifact_fields{"artifact",
                                            {{{converted, "source destination mode options"},
                                              {unsupported, "headers", "the agent sends none"},
                                              {unsupported, "chown insecure"}}}};
inline constexpr FieldTable artifact_option_fields{"options of artifact",
                                                   {{{converted, "checksum archive"}}}};
inline constexpr FieldTable template_fields{
    "template",
    {{{converted,
       "data source destination env left_delimiter right_delimiter change_mode change_signal "
       "perms"},
      {without_effect, "splay wait once vault_grace error_on_missing_key",
       "the agent renders the file at once"},
      {unsupported, "change_script uid gid"}}}};
inline constexpr FieldTable volume_mount_fields{
    "volume_mount",
    {{{converted, "volume destination read_only"},
      {unsupported, "propagation_mode selinux_label"}}}};
inline constexpr FieldTable config_fields{
    "config",
    {{{converted,
       "image command args entrypoint ports port_map volumes mount mounts work_dir hostname "
       "cap_add "
       "cap_drop privileged readonly_rootfs network_mode ulimit devices dns_servers extra_hosts "
       "pids_limit jar_path class class_path jvm_options user cpuset_cpus tty interactive init "
       "dns_options dns_search_domains group_add ipc_mode pid_mode uts_mode userns_mode cgroupns "
       "runtime security_opt shm_size sysctl"},
      {without_effect, "force_pull image_pull_timeout", "agents look up each tag again"},
      {without_effect, "labels logging", "`cluster logs` shows all output"},
      {unsupported, "auth auth_soft_fail", "agents have the credentials of registries"},
      {unsupported, "load", "write image = \"docker-archive:FILE\""},
      {unsupported,
       "advertise_ipv6_address cpu_hard_limit cpu_cfs_period healthchecks ipv4_address "
       "ipv6_address isolation mac_address memory_hard_limit network_aliases oom_score_adj "
       "storage_opt"},
      {unsupported, "volume_driver", "the data would be in a directory of a machine", true},
      {unsupported, "gpus no_cgroups pull_timeout"}}}};
inline constexpr FieldTable docker_mount_fields{
    "mount",
    {{{converted, "type target source readonly"},
      {unsupported, "volume_options bind_options tmpfs_options"}}}};
inline constexpr FieldTable docker_device_fields{
    "devices", {{{converted, "host_path container_path cgroup_permissions"}}}};

inline constexpr const FieldTable* all_fields[] = {&file_fields,         &job_fields,
                                                   &periodic_fields,     &parameterized_fields,
                                                   &constraint_fields,   &spread_fields,
                                                   &update_fields,       &group_fields,
                                                   &disconnect_fields,   &scaling_fields,
                                                   &disk_fields,         &volume_fields,
                                                   &network_fields,      &port_fields,
                                                   &dns_fields,          &service_fields,
                                                   &check_fields,        &check_restart_fields,
                                                   &restart_fields,      &reschedule_fields,
                                                   &task_fields,         &lifecycle_fields,
                                                   &resources_fields,    &device_fields,
                                                   &artifact_fields,     &artifact_option_fields,
                                                   &template_fields,     &volume_mount_fields,
                                                   &config_fields,       &docker_mount_fields,
                                                   &docker_device_fields};

}  // namespace cluster::importing::nomad
