// Says what becomes of each field of an ECS task definition.
#pragma once

#include <array>

#include "adapters/json/field_table.hpp"

namespace cluster::ecs {

using namespace json;
using enum Support;

inline constexpr FieldTable definition_fields{
    "task definition",
    {{{converted,
       "family containerDefinitions cpu memory networkMode volumes placementConstraints "
       "runtimePlatform"},
      {without_effect,
       "taskDefinitionArn revision status requiresAttributes compatibilities registeredAt "
       "registeredBy deregisteredAt deleteRequestedAt",
       "ECS writes it"},
      {without_effect, "requiresCompatibilities tags ephemeralStorage"},
      {without_effect, "executionRoleArn", "agents fetch images and secrets themselves"},
      {unsupported, "taskRoleArn", "tasks get no AWS credentials; pass keys as secrets"},
      {unsupported, "proxyConfiguration trustedExecutionConfiguration",
       "the task would run without this protection", true},
      {unsupported, "pidMode ipcMode inferenceAccelerators enableFaultInjection"}}}};

inline constexpr FieldTable container_fields{
    "container",
    {{{converted,
       "name image cpu memory memoryReservation essential entryPoint command environment secrets "
       "user workingDirectory hostname portMappings links dnsServers dnsSearchDomains extraHosts "
       "mountPoints volumesFrom dependsOn healthCheck stopTimeout restartPolicy privileged "
       "readonlyRootFilesystem linuxParameters ulimits logConfiguration resourceRequirements "
       "versionConsistency dockerSecurityOptions interactive pseudoTerminal systemControls "
       "startTimeout"},
      {without_effect, "dockerLabels"},
      {unsupported, "repositoryCredentials", "store them as the secret cluster/registry-auth"},
      {unsupported, "environmentFiles", "use environment or secrets", true},
      {unsupported, "disableNetworking", "use the networkMode none", true},
      {unsupported, "firelensConfiguration credentialSpecs"}}}};

inline constexpr FieldTable port_fields{
    "port mapping",
    {{{converted, "containerPort hostPort protocol name"},
      {without_effect, "appProtocol"},
      {unsupported, "containerPortRange", "list the ports", true}}}};

inline constexpr FieldTable linux_fields{
    "linuxParameters",
    {{{converted, "capabilities devices sharedMemorySize tmpfs initProcessEnabled"},
      {unsupported, "maxSwap swappiness"}}}};

inline constexpr FieldTable volume_fields{
    "volume",
    {{{converted, "name host dockerVolumeConfiguration"},
      {unsupported,
       "efsVolumeConfiguration s3filesVolumeConfiguration fsxWindowsFileServerVolumeConfiguration "
       "configuredAtLaunch",
       "mount the storage on the agents' machines, and use host.sourcePath", true}}}};

inline constexpr std::array all_fields{&definition_fields, &container_fields, &port_fields,
                                       &linux_fields, &volume_fields};

}  // namespace cluster::ecs
