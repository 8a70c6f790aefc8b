// Says what becomes of the fields of Kubernetes' objects.
#pragma once

#include "adapters/import/document.hpp"

namespace cluster::importing::kubernetes {

using enum Support;

inline constexpr std::string_view by_system = "Kubernetes writes it";
inline constexpr std::string_view no_history =
    "the cluster keeps versions and ended tasks by its own rules";
inline constexpr std::string_view own_volumes = "write hostPath, emptyDir or persistentVolumeClaim";

inline constexpr FieldTable list_fields{
    "List", {{{converted, "apiVersion kind items"}, {without_effect, "metadata", by_system}}}};
inline constexpr FieldTable object_fields{
    "every object",
    {{{converted, "apiVersion kind metadata spec"}, {without_effect, "status", by_system}}}};
inline constexpr FieldTable metadata_fields{
    "metadata",
    {{{converted, "name generateName namespace labels"},
      {without_effect, "annotations", "they are for Kubernetes' own programs"},
      {without_effect,
       "creationTimestamp uid resourceVersion generation managedFields selfLink ownerReferences "
       "finalizers deletionTimestamp deletionGracePeriodSeconds",
       by_system}}}};
inline constexpr FieldTable config_map_fields{
    "ConfigMap",
    {{{converted, "apiVersion kind metadata data binaryData"},
      {without_effect, "immutable", "the job file has the values"}}}};
inline constexpr FieldTable secret_fields{
    "Secret",
    {{{converted, "apiVersion kind metadata data stringData"},
      {without_effect, "type immutable", "the cluster stores any value"}}}};
inline constexpr std::string_view by_kustomize =
    "install `kustomize` or `kubectl` and name the folder, or pass their output";
inline constexpr FieldTable kustomization_fields{
    "Kustomization",
    {{{converted,
       "apiVersion kind metadata namespace resources bases secretGenerator configMapGenerator"},
      {unsupported, "generatorOptions labels commonLabels commonAnnotations", by_kustomize},
      {unsupported,
       "components patches patchesStrategicMerge patchesJson6902 images replicas "
       "replacements vars namePrefix nameSuffix helmCharts generators transformers",
       by_kustomize, true}}}};
inline constexpr FieldTable generator_fields{
    "secretGenerator, configMapGenerator",
    {{{converted, "name namespace literals"},
      {without_effect, "type options", "the cluster stores any value"},
      {unsupported, "files envs env behavior", by_kustomize, true}}}};

inline constexpr FieldTable deployment_fields{
    "Deployment, ReplicaSet, ReplicationController",
    {{{converted,
       "replicas template strategy minReadySeconds progressDeadlineSeconds selector paused"},
      {without_effect, "revisionHistoryLimit", no_history}}}};
inline constexpr FieldTable stateful_set_fields{
    "StatefulSet",
    {{{converted,
       "replicas template updateStrategy minReadySeconds volumeClaimTemplates selector "
       "podManagementPolicy serviceName"},
      {without_effect, "revisionHistoryLimit", no_history},
      {unsupported, "persistentVolumeClaimRetentionPolicy",
       "volumes stay until `cluster volumes remove`"},
      {unsupported, "ordinals", "instances are numbered from 0", true}}}};
inline constexpr FieldTable daemon_set_fields{
    "DaemonSet",
    {{{converted, "template updateStrategy minReadySeconds selector"},
      {without_effect, "revisionHistoryLimit", no_history}}}};
inline constexpr FieldTable strategy_fields{"strategy", {{{converted, "type rollingUpdate"}}}};
inline constexpr FieldTable rolling_update_fields{
    "rollingUpdate",
    {{{converted, "maxUnavailable maxSurge"},
      {unsupported, "partition", "write deployment.batches"}}}};
inline constexpr FieldTable label_selector_fields{"selector",
                                                  {{{converted, "matchLabels matchExpressions"}}}};
inline constexpr FieldTable selector_expression_fields{"matchExpressions",
                                                       {{{converted, "key operator values"}}}};

inline constexpr FieldTable batch_job_fields{
    "Job",
    {{{converted,
       "template completions parallelism completionMode backoffLimit backoffLimitPerIndex "
       "maxFailedIndexes podFailurePolicy activeDeadlineSeconds suspend selector"},
      {without_effect, "manualSelector", "a job has only its own tasks"},
      {unsupported, "ttlSecondsAfterFinished", "a Job runs again only when it has changed"},
      {without_effect, "podReplacementPolicy", "a task never runs twice at the same time"},
      {unsupported, "successPolicy", "a job succeeds when all its tasks have"},
      {unsupported, "managedBy"}}}};
inline constexpr FieldTable failure_policy_fields{"podFailurePolicy", {{{converted, "rules"}}}};
inline constexpr FieldTable failure_rule_fields{
    "rules of podFailurePolicy", {{{converted, "action onExitCodes onPodConditions"}}}};
inline constexpr FieldTable exit_code_fields{
    "onExitCodes",
    {{{converted, "operator values"},
      {unsupported, "containerName", "the exit code of the main container counts"}}}};
inline constexpr FieldTable cron_job_fields{
    "CronJob",
    {{{converted,
       "schedule jobTemplate timeZone suspend concurrencyPolicy startingDeadlineSeconds"},
      {without_effect, "successfulJobsHistoryLimit failedJobsHistoryLimit", no_history}}}};
inline constexpr FieldTable job_template_fields{"jobTemplate", {{{converted, "metadata spec"}}}};
inline constexpr FieldTable autoscaler_fields{
    "HorizontalPodAutoscaler",
    {{{converted, "scaleTargetRef minReplicas maxReplicas targetCPUUtilizationPercentage metrics"},
      {unsupported, "behavior", "write scaling.down_after and scaling.up_after"}}}};
inline constexpr FieldTable metric_fields{"metrics", {{{converted, "type resource"}}}};
inline constexpr FieldTable metric_resource_fields{
    "resource of a metric", {{{converted, "name target targetAverageUtilization"}}}};
inline constexpr FieldTable metric_target_fields{
    "target of a metric",
    {{{converted, "type averageUtilization"}, {unsupported, "averageValue value"}}}};
inline constexpr FieldTable scale_target_fields{"scaleTargetRef",
                                                {{{converted, "apiVersion kind name"}}}};
inline constexpr FieldTable claim_fields{
    "PersistentVolumeClaim",
    {{{converted, "accessModes"},
      {without_effect, "resources", "volumes have no limit"},
      {unsupported, "storageClassName volumeName volumeMode selector",
       "a volume is a directory of a machine"},
      {unsupported, "dataSource dataSourceRef", "the volume would start empty", true}}}};
inline constexpr FieldTable claim_template_fields{
    "volumeClaimTemplates",
    {{{converted, "accessModes resources storageClassName volumeMode"},
      {unsupported, "volumeName selector dataSource dataSourceRef",
       "write csi.id or csi.snapshot (docs/applications/csi-volumes.md)", true},
      {unsupported, "volumeAttributesClassName"}}}};
inline constexpr FieldTable claim_resources_fields{
    "resources of volumeClaimTemplates",
    {{{converted, "requests"}, {without_effect, "limits", "a volume has one size"}}}};
inline constexpr FieldTable storage_class_fields{
    "StorageClass",
    {{{converted, "apiVersion kind metadata provisioner parameters mountOptions"},
      {unsupported, "reclaimPolicy", "a volume stays until it is removed"},
      {without_effect, "volumeBindingMode allowVolumeExpansion",
       "a volume is created with its first task, and may grow"},
      {unsupported, "allowedTopologies", "write placement rules"}}}};

inline constexpr FieldTable service_fields{
    "Service",
    {{{converted, "selector ports type clusterIP externalName publishNotReadyAddresses"},
      {without_effect, "clusterIPs", "it repeats clusterIP"},
      {unsupported, "ipFamilies ipFamilyPolicy", "services have IPv4 addresses"},
      {unsupported, "externalTrafficPolicy", "every machine routes to all instances"},
      {without_effect, "healthCheckNodePort allocateLoadBalancerNodePorts",
       "every machine routes a published port to all instances"},
      {unsupported, "externalIPs loadBalancerIP loadBalancerClass",
       "ports are published at the machines' addresses"},
      {unsupported, "sessionAffinity sessionAffinityConfig", "write expose.sticky"},
      {unsupported, "internalTrafficPolicy trafficDistribution", "write network.near"},
      {unsupported, "loadBalancerSourceRanges",
       "everybody could connect; write expose.allow_addresses", true}}}};
inline constexpr FieldTable service_port_fields{
    "ports of a Service",
    {{{converted, "name port targetPort protocol nodePort"},
      {without_effect, "appProtocol", "clients know it"}}}};

inline constexpr FieldTable ingress_fields{
    "Ingress",
    {{{converted, "rules defaultBackend"},
      {without_effect, "ingressClassName", "every ingress serves the routes"},
      {unsupported, "tls",
       "`cluster ingress` has the certificates (docs/applications/ingress.md)"}}}};
inline constexpr FieldTable ingress_rule_fields{"rules of an Ingress",
                                                {{{converted, "host http"}}}};
inline constexpr FieldTable ingress_http_fields{"http of an Ingress", {{{converted, "paths"}}}};
inline constexpr FieldTable ingress_path_fields{"paths of an Ingress",
                                                {{{converted, "path pathType backend"}}}};
inline constexpr FieldTable ingress_backend_fields{
    "backend of an Ingress",
    {{{converted, "service"}, {unsupported, "resource", "only services are published"}}}};
inline constexpr FieldTable ingress_service_fields{"service of an Ingress",
                                                   {{{converted, "name port"}}}};
inline constexpr FieldTable ingress_port_fields{"port of an Ingress",
                                                {{{converted, "name number"}}}};

inline constexpr FieldTable pod_template_fields{"template", {{{converted, "metadata spec"}}}};
inline constexpr FieldTable pod_fields{
    "Pod",
    {{{converted,
       "containers initContainers volumes restartPolicy terminationGracePeriodSeconds hostNetwork "
       "nodeSelector affinity topologySpreadConstraints nodeName hostAliases dnsConfig "
       "securityContext hostname activeDeadlineSeconds enableServiceLinks hostPID hostIPC "
       "hostUsers runtimeClassName"},
      {without_effect, "tolerations", "agents have no taints"},
      {unsupported, "priority priorityClassName preemptionPolicy", "write class and priority"},
      {unsupported, "imagePullSecrets",
       "store the credentials as the secret cluster/registry-auth"},
      {unsupported, "serviceAccount serviceAccountName automountServiceAccountToken",
       "there is no API of Kubernetes"},
      {unsupported, "schedulerName dnsPolicy os readinessGates", "the cluster has only one way"},
      {unsupported,
       "shareProcessNamespace subdomain setHostnameAsFQDN "
       "overhead resourceClaims ephemeralContainers schedulingGates resources"}}}};
inline constexpr FieldTable pod_security_fields{
    "securityContext of a Pod",
    {{{converted,
       "runAsUser runAsGroup seccompProfile appArmorProfile fsGroup supplementalGroups sysctls "
       "runAsNonRoot"},

      {unsupported, "fsGroupChangePolicy", "it is always OnRootMismatch"},
      {unsupported,
       "supplementalGroupsPolicy seLinuxOptions seLinuxChangePolicy windowsOptions"}}}};
inline constexpr FieldTable named_value_fields{"sysctls, options of dnsConfig",
                                               {{{converted, "name value"}}}};
inline constexpr FieldTable host_alias_fields{"hostAliases", {{{converted, "ip hostnames"}}}};
inline constexpr FieldTable dns_config_fields{"dnsConfig",
                                              {{{converted, "nameservers searches options"}}}};
inline constexpr FieldTable spread_fields{
    "topologySpreadConstraints",
    {{{converted, "topologyKey whenUnsatisfiable"},
      {unsupported, "labelSelector matchLabelKeys", "the instances of the service are meant"},
      {unsupported, "minDomains nodeAffinityPolicy"},
      {without_effect, "maxSkew nodeTaintsPolicy",
       "instances are divided as evenly as possible"}}}};
inline constexpr FieldTable affinity_fields{
    "affinity", {{{converted, "nodeAffinity podAffinity podAntiAffinity"}}}};
inline constexpr FieldTable affinity_rules_fields{
    "nodeAffinity, podAffinity, podAntiAffinity",
    {{{converted,
       "requiredDuringSchedulingIgnoredDuringExecution "
       "preferredDuringSchedulingIgnoredDuringExecution"}}}};
inline constexpr FieldTable node_selector_fields{"nodeSelectorTerms",
                                                 {{{converted, "nodeSelectorTerms"}}}};
inline constexpr FieldTable node_term_fields{
    "terms of nodeAffinity",
    {{{converted, "matchExpressions"}, {unsupported, "matchFields", "write a placement rule"}}}};
inline constexpr FieldTable node_preference_fields{"preferences of nodeAffinity",
                                                   {{{converted, "weight preference"}}}};
inline constexpr FieldTable pod_term_fields{
    "terms of podAffinity",
    {{{converted, "topologyKey labelSelector"},
      {unsupported, "namespaces namespaceSelector matchLabelKeys mismatchLabelKeys"}}}};
inline constexpr FieldTable pod_preference_fields{"preferences of podAffinity",
                                                  {{{converted, "weight podAffinityTerm"}}}};

inline constexpr FieldTable container_fields{
    "container",
    {{{converted,
       "name image command args workingDir ports env envFrom resources volumeMounts livenessProbe "
       "readinessProbe startupProbe lifecycle securityContext restartPolicy tty stdin"},
      {unsupported, "imagePullPolicy", "agents look up each tag again"},
      {without_effect, "terminationMessagePath terminationMessagePolicy",
       "`cluster logs` shows all output"},
      {unsupported, "stdinOnce", "the input stays open"},
      {unsupported, "volumeDevices", "", true},
      {unsupported, "resizePolicy restartPolicyRules"}}}};
inline constexpr FieldTable container_port_fields{
    "ports of a container", {{{converted, "name containerPort protocol hostPort hostIP"}}}};
inline constexpr FieldTable variable_fields{"env", {{{converted, "name value valueFrom"}}}};
inline constexpr FieldTable variable_source_fields{
    "valueFrom",
    {{{converted, "configMapKeyRef secretKeyRef fieldRef resourceFieldRef"},
      {unsupported, "fileKeyRef", "", true}}}};
inline constexpr FieldTable key_reference_fields{"configMapKeyRef, secretKeyRef",
                                                 {{{converted, "name key optional"}}}};
inline constexpr FieldTable field_reference_fields{"fieldRef",
                                                   {{{converted, "fieldPath apiVersion"}}}};
inline constexpr FieldTable resource_reference_fields{
    "resourceFieldRef", {{{converted, "containerName resource divisor"}}}};
inline constexpr FieldTable variables_source_fields{
    "envFrom", {{{converted, "prefix configMapRef secretRef"}}}};
inline constexpr FieldTable name_reference_fields{"configMapRef, secretRef",
                                                  {{{converted, "name optional"}}}};
inline constexpr FieldTable resources_fields{
    "resources", {{{converted, "requests limits"}, {unsupported, "claims"}}}};
inline constexpr FieldTable mount_fields{
    "volumeMounts",
    {{{converted, "name mountPath subPath readOnly"},
      {unsupported, "subPathExpr", "the whole volume would be mounted", true},
      {unsupported, "mountPropagation recursiveReadOnly"}}}};
inline constexpr FieldTable container_security_fields{
    "securityContext of a container",
    {{{converted,
       "runAsUser runAsGroup readOnlyRootFilesystem allowPrivilegeEscalation privileged "
       "capabilities seccompProfile appArmorProfile runAsNonRoot"},

      {unsupported, "procMount seLinuxOptions windowsOptions"}}}};
inline constexpr FieldTable capabilities_fields{"capabilities", {{{converted, "add drop"}}}};
inline constexpr FieldTable seccomp_fields{
    "seccompProfile, appArmorProfile",
    {{{converted, "type"}, {unsupported, "localhostProfile", "", true}}}};

inline constexpr FieldTable probe_fields{
    "probes",
    {{{converted,
       "httpGet tcpSocket exec initialDelaySeconds periodSeconds timeoutSeconds failureThreshold"},
      {unsupported, "successThreshold", "one success is enough"},
      {unsupported, "grpc terminationGracePeriodSeconds"}}}};
inline constexpr FieldTable http_get_fields{
    "httpGet",
    {{{converted, "path port scheme"},
      {unsupported, "host httpHeaders", "the check asks the task itself"}}}};
inline constexpr FieldTable tcp_socket_fields{
    "tcpSocket", {{{converted, "port"}, {unsupported, "host", "the check asks the task itself"}}}};
inline constexpr FieldTable exec_fields{"exec", {{{converted, "command"}}}};
inline constexpr FieldTable lifecycle_fields{
    "lifecycle",
    {{{converted, "preStop stopSignal"},
      {unsupported, "postStart", "write an init container, or a script", true}}}};
inline constexpr FieldTable pre_stop_fields{
    "preStop",
    {{{converted, "exec sleep"}, {unsupported, "httpGet tcpSocket", "the task gets a signal"}}}};
inline constexpr FieldTable sleep_action_fields{"sleep", {{{converted, "seconds"}}}};

inline constexpr FieldTable volume_fields{
    "volumes",
    {{{converted, "name hostPath emptyDir configMap secret projected persistentVolumeClaim"},
      {unsupported, "downwardAPI", "tasks have variables such as CLUSTER_TASK"},
      {unsupported,
       "ephemeral csi nfs iscsi fc glusterfs cephfs rbd cinder flexVolume flocker gitRepo image "
       "awsElasticBlockStore gcePersistentDisk azureDisk azureFile vsphereVolume "
       "photonPersistentDisk "
       "portworxVolume quobyte scaleIO storageos",
       own_volumes}}}};
inline constexpr FieldTable host_path_fields{"hostPath", {{{converted, "path type"}}}};
inline constexpr FieldTable empty_dir_fields{"emptyDir", {{{converted, "medium sizeLimit"}}}};
inline constexpr FieldTable value_files_fields{
    "configMap and secret volumes", {{{converted, "name secretName items optional defaultMode"}}}};
inline constexpr FieldTable value_file_fields{"items", {{{converted, "key path mode"}}}};
inline constexpr FieldTable projected_fields{"projected", {{{converted, "sources defaultMode"}}}};
inline constexpr FieldTable projection_fields{
    "sources of projected",
    {{{converted, "configMap secret"},
      {unsupported, "serviceAccountToken", "there is no API of Kubernetes"},
      {unsupported, "downwardAPI clusterTrustBundle podCertificate"}}}};
inline constexpr FieldTable volume_claim_fields{"persistentVolumeClaim",
                                                {{{converted, "claimName readOnly"}}}};

inline constexpr const FieldTable* all[] = {&list_fields,
                                            &object_fields,
                                            &metadata_fields,
                                            &config_map_fields,
                                            &secret_fields,
                                            &kustomization_fields,
                                            &generator_fields,
                                            &deployment_fields,
                                            &stateful_set_fields,
                                            &daemon_set_fields,
                                            &strategy_fields,
                                            &rolling_update_fields,
                                            &label_selector_fields,
                                            &selector_expression_fields,
                                            &batch_job_fields,
                                            &failure_policy_fields,
                                            &failure_rule_fields,
                                            &exit_code_fields,
                                            &cron_job_fields,
                                            &job_template_fields,
                                            &autoscaler_fields,
                                            &metric_fields,
                                            &metric_resource_fields,
                                            &metric_target_fields,
                                            &scale_target_fields,
                                            &claim_fields,
                                            &claim_template_fields,
                                            &claim_resources_fields,
                                            &storage_class_fields,
                                            &service_fields,
                                            &service_port_fields,
                                            &ingress_fields,
                                            &ingress_rule_fields,
                                            &ingress_http_fields,
                                            &ingress_path_fields,
                                            &ingress_backend_fields,
                                            &ingress_service_fields,
                                            &ingress_port_fields,
                                            &pod_template_fields,
                                            &pod_fields,
                                            &pod_security_fields,
                                            &named_value_fields,
                                            &host_alias_fields,
                                            &dns_config_fields,
                                            &spread_fields,
                                            &affinity_fields,
                                            &affinity_rules_fields,
                                            &node_selector_fields,
                                            &node_term_fields,
                                            &node_preference_fields,
                                            &pod_term_fields,
                                            &pod_preference_fields,
                                            &container_fields,
                                            &container_port_fields,
                                            &variable_fields,
                                            &variable_source_fields,
                                            &key_reference_fields,
                                            &field_reference_fields,
                                            &resource_reference_fields,
                                            &variables_source_fields,
                                            &name_reference_fields,
                                            &resources_fields,
                                            &mount_fields,
                                            &container_security_fields,
                                            &capabilities_fields,
                                            &seccomp_fields,
                                            &probe_fields,
                                            &http_get_fields,
                                            &tcp_socket_fields,
                                            &exec_fields,
                                            &lifecycle_fields,
                                            &pre_stop_fields,
                                            &sleep_action_fields,
                                            &volume_fields,
                                            &host_path_fields,
                                            &empty_dir_fields,
                                            &value_files_fields,
                                            &value_file_fields,
                                            &projected_fields,
                                            &projection_fields,
                                            &volume_claim_fields};

}  // namespace cluster::importing::kubernetes
