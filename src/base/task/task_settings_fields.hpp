// The one list of the fields of TaskSettings, with their names in JSON and in job files.
// Conversion, needs and tests are derived from it, so a new field is added here and to its struct
// only.
#pragma once

#include "base/fields.hpp"
#include "base/task/task_class_words.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

template <>
struct Fields<PortMapping> {
  static constexpr std::tuple all{
      Field{"name", &PortMapping::name}, Field{"port", &PortMapping::port},
      Field{"protocol", &PortMapping::protocol}, Field{"service_port", &PortMapping::service_port}};
};

template <>
struct Fields<NetworkSettings> {
  static constexpr std::tuple all{
      Field{"mode", &NetworkSettings::mode},   Field{"name", &NetworkSettings::name},
      Field{"ports", &NetworkSettings::ports}, Field{"dns", &NetworkSettings::dns},
      Field{"hosts", &NetworkSettings::hosts}, Field{"names", &NetworkSettings::names},
      Field{"near", &NetworkSettings::near}};
};

template <>
struct Fields<ExternalVolume> {
  static constexpr std::tuple all{Field{"driver", &ExternalVolume::driver},
                                  Field{"parameters", &ExternalVolume::parameters},
                                  Field{"id", &ExternalVolume::id},
                                  Field{"snapshot", &ExternalVolume::snapshot},
                                  Field{"file_system", &ExternalVolume::file_system},
                                  Field{"mount_options", &ExternalVolume::mount_options}};
};

template <>
struct Fields<VolumeMount> {
  static constexpr std::tuple all{Field{"kind", &VolumeMount::kind},
                                  Field{"source", &VolumeMount::source},
                                  Field{"target", &VolumeMount::target},
                                  Field{"read_only", &VolumeMount::read_only},
                                  Field{"size_max", &VolumeMount::size_max},
                                  Field{"shared", &VolumeMount::shared},
                                  Field{"csi", &VolumeMount::csi}};
};

template <>
struct Fields<Download> {
  static constexpr std::tuple all{Field{"url", &Download::url},
                                  Field{"path", &Download::path},
                                  Field{"sha256", &Download::sha256},
                                  Field{"extract", &Download::extract},
                                  Field{"keep_archive", &Download::keep_archive},
                                  Field{"executable", &Download::executable},
                                  Field{"cache", &Download::cache}};
};

template <>
struct Fields<HealthCheck> {
  static constexpr std::tuple all{Field{"kind", &HealthCheck::kind},
                                  Field{"purpose", &HealthCheck::purpose},
                                  Field{"command", &HealthCheck::command},
                                  Field{"port", &HealthCheck::port},
                                  Field{"port_index", &HealthCheck::port_index},
                                  Field{"path", &HealthCheck::path},
                                  Field{"delay", &HealthCheck::delay},
                                  Field{"grace", &HealthCheck::grace},
                                  Field{"interval", &HealthCheck::interval},
                                  Field{"timeout", &HealthCheck::timeout},
                                  Field{"failures_max", &HealthCheck::failures_max}};
};

template <>
struct Fields<RestartPolicy> {
  static constexpr std::tuple all{Field{"restarts_max", &RestartPolicy::restarts_max},
                                  Field{"on_success", &RestartPolicy::on_success},
                                  Field{"delay", &RestartPolicy::delay},
                                  Field{"delay_max", &RestartPolicy::delay_max}};
};

template <>
struct Fields<SecretUse> {
  static constexpr std::tuple all{Field{"name", &SecretUse::name},
                                  Field{"variable", &SecretUse::variable},
                                  Field{"file", &SecretUse::file}};
};

template <>
struct Fields<ConfigTemplate> {
  static constexpr std::tuple all{
      Field{"path", &ConfigTemplate::path}, Field{"text", &ConfigTemplate::text},
      Field{"source", &ConfigTemplate::source}, Field{"on_change", &ConfigTemplate::on_change}};
};

template <>
struct Fields<TaskContainer> {
  static constexpr std::tuple all{Field{"name", &TaskContainer::name},
                                  Field{"kind", &TaskContainer::kind},
                                  Field{"image", &TaskContainer::image},
                                  Field{"command", &TaskContainer::command},
                                  Field{"image_entrypoint", &TaskContainer::image_entrypoint},
                                  Field{"environment", &TaskContainer::environment},
                                  Field{"user", &TaskContainer::user},
                                  Field{"directory", &TaskContainer::directory},
                                  Field{"essential", &TaskContainer::essential},
                                  Field{"checks", &TaskContainer::checks}};
};

template <>
struct Fields<PlacementRule> {
  static constexpr std::tuple all{
      Field{"attribute", &PlacementRule::attribute}, Field{"rule", &PlacementRule::rule},
      Field{"value", &PlacementRule::value}, Field{"weight", &PlacementRule::weight}};
};

template <>
struct Fields<StageFiles> {
  static constexpr std::tuple all{Field{"task", &StageFiles::task},
                                  Field{"agent", &StageFiles::agent},
                                  Field{"path", &StageFiles::path}};
};

template <>
struct Fields<ProcessLimit> {
  static constexpr std::tuple all{Field{"soft", &ProcessLimit::soft},
                                  Field{"hard", &ProcessLimit::hard}};
};

// `newer` is missing on purpose: its entries stand beside the others.
template <>
struct Fields<TaskSettings> {
  static constexpr std::tuple all{Field{"image", &TaskSettings::image},
                                  Field{"image_entrypoint", &TaskSettings::image_entrypoint},
                                  Field{"user", &TaskSettings::user},
                                  Field{"directory", &TaskSettings::directory},
                                  Field{"hostname", &TaskSettings::hostname},
                                  Field{"isolate", &TaskSettings::isolate},
                                  Field{"read_only", &TaskSettings::read_only},
                                  Field{"add_capabilities", &TaskSettings::add_capabilities},
                                  Field{"drop_capabilities", &TaskSettings::drop_capabilities},
                                  Field{"new_privileges", &TaskSettings::new_privileges},
                                  Field{"seccomp", &TaskSettings::seccomp},
                                  Field{"limits", &TaskSettings::limits},
                                  Field{"processes_max", &TaskSettings::processes_max},
                                  Field{"cpuset", &TaskSettings::cpuset},
                                  Field{"devices", &TaskSettings::devices},
                                  Field{"network", &TaskSettings::network},
                                  Field{"volumes", &TaskSettings::volumes},
                                  Field{"downloads", &TaskSettings::downloads},
                                  Field{"checks", &TaskSettings::checks},
                                  Field{"restart", &TaskSettings::restart},
                                  Field{"time_max", &TaskSettings::time_max},
                                  Field{"secrets", &TaskSettings::secrets},
                                  Field{"templates", &TaskSettings::templates},
                                  Field{"containers", &TaskSettings::containers},
                                  Field{"is_executor", &TaskSettings::is_executor},
                                  Field{"executor", &TaskSettings::executor},
                                  Field{"placement", &TaskSettings::placement},
                                  Field{"stop_delay", &TaskSettings::stop_delay},
                                  Field{"stop_signal", &TaskSettings::stop_signal},
                                  Field{"unreachable_max", &TaskSettings::unreachable_max},
                                  Field{"role", &TaskSettings::role},
                                  Field{"class", &TaskSettings::task_class},
                                  Field{"priority", &TaskSettings::priority},
                                  Field{"gang", &TaskSettings::gang},
                                  Field{"ordered", &TaskSettings::ordered},
                                  Field{"outputs", &TaskSettings::outputs},
                                  Field{"files_from", &TaskSettings::files_from},
                                  Field{"when", &TaskSettings::when},
                                  Field{"run_if", &TaskSettings::run_if},
                                  Field{"array", &TaskSettings::array},
                                  Field{"inputs", &TaskSettings::inputs},
                                  Field{"running_max", &TaskSettings::running_max},
                                  Field{"keep_going", &TaskSettings::keep_going},
                                  Field{"retry_on", &TaskSettings::retry_on},
                                  Field{"retry_delay", &TaskSettings::retry_delay},
                                  Field{"retry_delay_max", &TaskSettings::retry_delay_max},
                                  Field{"stage_time_max", &TaskSettings::stage_time_max},
                                  Field{"standard_input", &TaskSettings::standard_input},
                                  Field{"allow_from", &TaskSettings::allow_from}};
};

template <>
struct Words<LinuxNamespace> {
  static constexpr std::array<std::string_view, 7> all{"pid",     "mount", "ipc",   "uts",
                                                       "network", "user",  "cgroup"};
};
template <>
struct Words<NetworkMode> {
  static constexpr std::array<std::string_view, 4> all{"host", "none", "bridge", "cni"};
};
template <>
struct Words<VolumeKind> {
  static constexpr std::array<std::string_view, 4> all{"host", "persistent", "sandbox", "tmpfs"};
};
template <>
struct Words<StageCondition> {
  static constexpr std::array<std::string_view, 3> all{"succeeded", "failed", "ended"};
};
template <>
struct Words<StandardInput> {
  static constexpr std::array<std::string_view, 3> all{"none", "client", "terminal"};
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

}  // namespace cluster
