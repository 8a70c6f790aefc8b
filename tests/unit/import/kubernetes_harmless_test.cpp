// A field of Kubernetes may be called "without effect" only if it has a case here.
#include <sstream>

#include "adapters/import/kubernetes/kubernetes_fields.hpp"
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

// The lines that begin with "+" have the fields. Their comments say why Kubernetes runs the same
// containers with the same data without them.
constexpr const char* harmless_fields_sample = R"(
 kind: ConfigMap
 metadata:
   name: c
+  annotations: {a: b}  # Those of hooks, Ingresses and load balancers are read.
+immutable: true  # It only refuses edits.
---
 kind: Secret
 metadata: {name: s}
+type: kubernetes.io/tls  # It only validates the keys.
+immutable: true
---
 secretGenerator:
 - name: g
+  type: kubernetes.io/tls
+  options: {disableNameSuffixHash: true}  # References follow the name.
---
 kind: Deployment
 metadata: {name: web}
 spec:
+  revisionHistoryLimit: 1  # It concerns versions that have ended.
   template:
     metadata: {labels: {app: web}}
     spec:
+      tolerations: [{operator: Exists}]  # No machine has a taint.
       topologySpreadConstraints:
       - topologyKey: kubernetes.io/hostname
         labelSelector: {matchLabels: {app: web}}
+        maxSkew: 2  # An even spread satisfies each value.
+        nodeTaintsPolicy: Honor
       containers:
       - image: i
+        terminationMessagePath: /end  # These only fill in the status.
+        terminationMessagePolicy: File
---
 kind: Service
 metadata: {name: web}
 spec:
   selector: {app: web}
+  clusterIPs: [10.0.0.1]
+  healthCheckNodePort: 30000  # These are for the balancer of a cloud.
+  allocateLoadBalancerNodePorts: true
   ports:
   - port: 80
+    appProtocol: http  # It is a hint.
---
 kind: Ingress
 metadata: {name: web}
 spec:
+  ingressClassName: nginx  # Internal classes are read.
   defaultBackend: {service: {name: web, port: {number: 80}}}
---
 kind: StorageClass
 metadata: {name: fast}
 provisioner: csi.example.org
+volumeBindingMode: Immediate  # No pod sees a volume before its start.
+allowVolumeExpansion: true
---
 kind: PersistentVolumeClaim
 metadata: {name: data}
 spec:
   accessModes: [ReadWriteOnce]
+  resources: {requests: {storage: 1Gi}}  # A volume may be larger than its request.
---
 kind: StatefulSet
 metadata: {name: db}
 spec:
+  revisionHistoryLimit: 1
   template: {spec: {containers: [{image: i}]}}
   volumeClaimTemplates:
   - metadata: {name: data}
     spec:
       storageClassName: fast
       resources:
         requests: {storage: 1Gi}
+        limits: {storage: 2Gi}  # The requested size is within it.
---
 kind: DaemonSet
 metadata: {name: log}
 spec:
+  revisionHistoryLimit: 1
   template: {spec: {containers: [{image: i}]}}
---
 kind: CronJob
 metadata: {name: night}
 spec:
   schedule: 0 0 * * *
+  successfulJobsHistoryLimit: 1  # These concern runs that have ended.
+  failedJobsHistoryLimit: 1
   jobTemplate:
     spec:
+      manualSelector: true  # The selector itself is checked.
+      podReplacementPolicy: Failed  # Both values allow waiting for the end.
       template: {spec: {containers: [{image: i}]}}
)";

Converted convert_pod_with(const std::string& pod, const std::string& container) {
  return convert(
      "kind: Deployment\nmetadata: {name: a}\nspec: {template: {spec: {containers: [{image: i, " +
      container + "}], " + pod + "}}}");
}

}  // namespace

TEST_CASE("each harmless field of Kubernetes has a case that leaves the jobs unchanged",
          "[import]") {
  std::string with;
  std::string without;
  std::istringstream sample(harmless_fields_sample);
  for (std::string line; std::getline(sample, line);) {
    if (!line.starts_with('+')) without += line + "\n";
    with += (line.starts_with('+') ? " " + line.substr(1) : line) + "\n";
  }

  const Converted full = convert(with);
  const Converted plain = convert(without);

  REQUIRE(full.files.size() == 4);
  for (const jobfile::JobFile& file : full.files) {
    CHECK(file.job.stages == plain.file(file.job.name).job.stages);
    CHECK(file.service == plain.file(file.job.name).service);
  }
  CHECK(full.losses() == Lines{});
  for (const FieldTable* table : kubernetes::all) {
    for (const json::FieldGroup& group : table->groups) {
      if (group.support != Support::without_effect || group.why == kubernetes::by_system) continue;
      std::istringstream names{std::string(group.names)};
      for (std::string name; names >> name;) {
        CAPTURE(table->object, name);
        CHECK(full.says(name + " has no effect: " + std::string(group.why)));
      }
    }
  }
}

TEST_CASE("a field of a pod is a loss unless its value is what the cluster does", "[import]") {
  CHECK(
      convert_pod_with("os: {name: linux}, serviceAccountName: default", "imagePullPolicy: Always")
          .losses()
          .empty());
  CHECK(convert_pod_with("", "imagePullPolicy: Never").losses().size() == 1);
  for (const char* field :
       {"os: {name: windows}", "serviceAccountName: operator", "dnsPolicy: None",
        "imagePullSecrets: [{name: a}]", "priorityClassName: high"}) {
    CAPTURE(field);
    CHECK(convert_pod_with(field, "").losses().size() == 1);
  }
}

TEST_CASE("a preStop command is a loss unless it only sleeps", "[import]") {
  const auto [command, seconds, is_lost] =
      GENERATE(table<std::string, int, bool>({{"/bin/sleep, '5'", 5, false},
                                              {"sh, -c, 'exec sleep 1m;'", 60, false},
                                              {"sh, -c, 'touch /data/flushed; sleep 1'", 1, true},
                                              {"sh, -c, 'flush;/bin/sleep 2'", 2, true},
                                              {"sh, -c, 'sleep 5 && nginx -s quit'", 0, true},
                                              {"sh, -c, 'sleep $TIME'", 0, true},
                                              {"drain, --sleep=3", 0, true}}));
  const Converted result =
      convert_pod_with("", "lifecycle: {preStop: {exec: {command: [" + command + "]}}}");
  CAPTURE(command);
  CHECK(result.only().settings.stop_delay == std::chrono::seconds(seconds));
  CHECK(result.losses().size() == (is_lost ? 1u : 0u));
}

}  // namespace cluster::importing
