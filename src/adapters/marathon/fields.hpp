// Says what becomes of the fields of Marathon's apps, pods and groups.
#pragma once

#include "adapters/json/field_reader.hpp"

namespace cluster::marathon {

using namespace json;

using enum Support;

inline constexpr std::string_view by_marathon = "Marathon writes it";

inline constexpr FieldTable group_fields{"group",
                                         {{{converted, "id apps pods groups dependencies"},
                                           {without_effect, "version enforceRole", by_marathon}}}};
inline constexpr FieldTable app_fields{
    "app",
    {{{converted,
       "id cmd args instances cpus mem disk gpus secrets container user fetch uris healthChecks "
       "readinessChecks constraints upgradeStrategy unreachableStrategy dependencies "
       "backoffSeconds "
       "backoffFactor maxLaunchDelaySeconds acceptedResourceRoles role executor tty killSelection "
       "ipAddress residency taskKillGracePeriodSeconds labels version env networks portDefinitions "
       "ports requirePorts"},
      {without_effect,
       "versionInfo tasks tasksStaged tasksRunning tasksHealthy tasksUnhealthy deployments "
       "lastTaskFailure taskStats readinessCheckResults",
       by_marathon},
      {unsupported, "resourceLimits", "cpus and mem are the limits"},
      {without_effect, "check", "Marathon only reports its result; health checks are run"},
      {unsupported, "executorResources storeUrls"}}}};
inline constexpr FieldTable pod_fields{
    "pod",
    {{{converted,
       "id secrets user scaling networks containers volumes scheduling version labels environment "
       "role"},
      {without_effect, "executorResources", "there is no executor"}}}};

inline constexpr FieldTable container_fields{
    "container of an app", {{{converted, "type docker volumes linuxInfo portMappings"}}}};
inline constexpr FieldTable docker_fields{
    "docker",
    {{{converted, "image privileged parameters network portMappings"},
      {without_effect, "forcePullImage", "each new version looks up its tags"},
      {unsupported, "pullConfig credential", "agents have the credentials of registries"}}}};
inline constexpr FieldTable parameter_fields{"parameters", {{{converted, "key value"}}}};
inline constexpr FieldTable volume_fields{
    "volumes of an app", {{{converted, "containerPath mode hostPath secret persistent external"}}}};
inline constexpr FieldTable persistent_fields{
    "persistent",
    {{{converted, "size type"},
      {without_effect, "maxSize", "volumes have no limit"},
      {unsupported, "profileName constraints", "a volume is a directory"}}}};
inline constexpr FieldTable residency_fields{
    "residency", {{{converted, "taskLostBehavior relaunchEscalationTimeoutSeconds"}}}};
inline constexpr FieldTable network_fields{
    "networks", {{{converted, "mode name"}, {without_effect, "labels", "they are only stored"}}}};
inline constexpr FieldTable address_fields{
    "ipAddress",
    {{{converted, "networkName discovery"},
      {without_effect, "labels groups", "they are only stored"}}}};
inline constexpr FieldTable discovery_fields{"discovery", {{{converted, "ports"}}}};
inline constexpr FieldTable discovered_port_fields{"ports of discovery",
                                                   {{{converted, "number name protocol labels"}}}};
inline constexpr FieldTable port_definition_fields{"portDefinitions",
                                                   {{{converted, "port name protocol labels"}}}};
inline constexpr FieldTable port_mapping_fields{
    "portMappings",
    {{{converted, "name containerPort hostPort protocol labels servicePort"},
      {without_effect, "networkNames", "a task has one network"}}}};
inline constexpr FieldTable linux_fields{"linuxInfo",
                                         {{{converted, "seccomp"}, {unsupported, "ipcInfo"}}}};
inline constexpr FieldTable seccomp_fields{
    "seccomp",
    {{{converted, "unconfined"},
      {unsupported, "profileName", "tasks get the default filter", true}}}};
inline constexpr FieldTable fetch_fields{"fetch, artifacts",
                                         {{{converted, "uri executable extract cache destPath"}}}};

inline constexpr FieldTable health_check_fields{
    "healthChecks",
    {{{converted,
       "protocol path port portIndex command delaySeconds gracePeriodSeconds intervalSeconds "
       "timeoutSeconds maxConsecutiveFailures ipProtocol"},
      {without_effect, "ignoreHttp1xx", "such a response is never the last one"}}}};
inline constexpr FieldTable command_fields{"command", {{{converted, "value"}}}};
inline constexpr FieldTable readiness_fields{
    "readinessChecks",
    {{{converted, "protocol path portName intervalSeconds timeoutSeconds httpStatusCodesForReady"},
      {without_effect, "name preserveLastResponse", "`cluster tasks` shows the result"}}}};
inline constexpr FieldTable upgrade_fields{
    "upgradeStrategy", {{{converted, "minimumHealthCapacity maximumOverCapacity"}}}};
inline constexpr FieldTable unreachable_fields{
    "unreachableStrategy",
    {{{converted, "unreachableInactiveAfterSeconds inactiveAfterSeconds"},
      {without_effect, "expungeAfterSeconds unreachableExpungeAfterSeconds",
       "the old instance ends as soon as its agent is back"}}}};
inline constexpr FieldTable secret_fields{"secrets", {{{converted, "source"}}}};
inline constexpr FieldTable secret_reference_fields{"secrets in env", {{{converted, "secret"}}}};

inline constexpr FieldTable pod_container_fields{
    "containers of a pod",
    {{{converted,
       "name image user exec resources environment volumeMounts healthCheck lifecycle artifacts "
       "endpoints"},
      {without_effect, "labels", "they are only stored"},
      {unsupported, "resourceLimits", "cpus and mem are the limits"},
      {unsupported, "tty", "tasks have no terminal"},
      {without_effect, "check", "Marathon only reports its result; health checks are run"},
      {unsupported, "linuxInfo", "containers get the default seccomp filter", true}}}};
inline constexpr FieldTable pod_image_fields{
    "image of a pod",
    {{{converted, "id kind"},
      {without_effect, "forcePull", "each new version looks up its tags"},
      {without_effect, "labels", "they are only stored"},
      {unsupported, "pullConfig", "agents have the credentials of registries"}}}};
inline constexpr FieldTable exec_fields{"exec", {{{converted, "command overrideEntrypoint"}}}};
inline constexpr FieldTable pod_command_fields{"command of a pod", {{{converted, "shell argv"}}}};
inline constexpr FieldTable resource_fields{"resources", {{{converted, "cpus mem disk gpus"}}}};
inline constexpr FieldTable endpoint_fields{
    "endpoints",
    {{{converted, "name containerPort hostPort protocol labels"},
      {without_effect, "networkNames", "a task has one network"}}}};
inline constexpr FieldTable pod_volume_fields{
    "volumes of a pod",
    {{{converted, "name host"},
      {unsupported, "persistent secret", "write host, or only the name", true}}}};
inline constexpr FieldTable mount_fields{"volumeMounts",
                                         {{{converted, "name mountPath readOnly"}}}};
inline constexpr FieldTable pod_check_fields{
    "healthCheck of a pod",
    {{{converted,
       "http tcp exec delaySeconds gracePeriodSeconds intervalSeconds timeoutSeconds "
       "maxConsecutiveFailures"}}}};
inline constexpr FieldTable http_check_fields{"http", {{{converted, "scheme path endpoint"}}}};
inline constexpr FieldTable tcp_check_fields{"tcp", {{{converted, "endpoint"}}}};
inline constexpr FieldTable lifecycle_fields{"lifecycle",
                                             {{{converted, "killGracePeriodSeconds"}}}};
inline constexpr FieldTable scaling_fields{"scaling", {{{converted, "kind instances"}}}};
inline constexpr FieldTable scheduling_fields{
    "scheduling",
    {{{converted, "upgrade unreachableStrategy placement"},
      {without_effect, "backoff", "an instance starts again after 0.2 to 10 s"},
      {without_effect, "killSelection", "unready instances end first, then the youngest"}}}};
inline constexpr FieldTable placement_fields{"placement",
                                             {{{converted, "constraints acceptedResourceRoles"}}}};

inline constexpr const FieldTable* all_fields[] = {&group_fields,
                                                   &app_fields,
                                                   &container_fields,
                                                   &docker_fields,
                                                   &parameter_fields,
                                                   &volume_fields,
                                                   &persistent_fields,
                                                   &residency_fields,
                                                   &network_fields,
                                                   &address_fields,
                                                   &discovery_fields,
                                                   &discovered_port_fields,
                                                   &port_definition_fields,
                                                   &port_mapping_fields,
                                                   &linux_fields,
                                                   &seccomp_fields,
                                                   &fetch_fields,
                                                   &health_check_fields,
                                                   &command_fields,
                                                   &readiness_fields,
                                                   &upgrade_fields,
                                                   &unreachable_fields,
                                                   &secret_fields,
                                                   &secret_reference_fields,
                                                   &pod_fields,
                                                   &pod_container_fields,
                                                   &pod_image_fields,
                                                   &exec_fields,
                                                   &pod_command_fields,
                                                   &resource_fields,
                                                   &endpoint_fields,
                                                   &pod_volume_fields,
                                                   &mount_fields,
                                                   &pod_check_fields,
                                                   &http_check_fields,
                                                   &tcp_check_fields,
                                                   &lifecycle_fields,
                                                   &scaling_fields,
                                                   &scheduling_fields,
                                                   &placement_fields};

}  // namespace cluster::marathon
