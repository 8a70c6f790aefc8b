#include <filesystem>

#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

using namespace std::chrono_literals;

constexpr const char* manifests = R"yaml(kind: ConfigMap
metadata: {name: config}
data: {COLOUR: blue}
---
kind: Deployment
metadata: {name: web}
spec:
  replicas: "3"
  strategy: {rollingUpdate: {maxUnavailable: 1, maxSurge: 50%}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {kubernetes.io/os: linux, disk: ssd}
      volumes: [{name: data, emptyDir: {}}]
      containers:
      - name: web
        image: nginx:1
        args: ["-g", "$(COLOUR)"]
        envFrom: [{configMapRef: {name: config}}]
        env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}]
        ports: [{name: http-api, containerPort: 80}]
        resources: {requests: {cpu: 250m, memory: 64Mi}, limits: {memory: 128Mi}}
        livenessProbe: {httpGet: {path: /up, port: http-api}}
        volumeMounts: [{name: data, mountPath: /data}]
        lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}
      - {name: log, image: log:1, tty: true, resources: {limits: {memory: 32Mi}}}
---
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http-api}, {port: 81}]}
---
kind: Role
metadata: {name: night}
)yaml";

// A manifest whose pod has these fields, and a container with these.
std::string workload(const std::string& kind, const std::string& spec, const std::string& pod,
                     const std::string& container) {
  return "kind: " + kind + "\nmetadata: {name: web}\nspec:\n  " + spec +
         "\n  template:\n    metadata: {labels: {app: web}}\n    spec:\n      " + pod +
         "\n      containers:\n      - name: web\n        image: web:1\n        " + container +
         "\n";
}

}  // namespace

TEST_CASE("a Deployment of Kubernetes becomes a service", "[import]") {
  const Converted result = convert(manifests);
  const jobfile::JobFile& file = result.file("web");
  const StageSpec& stage = file.job.stages.front();
  CHECK(stage.instances == 3);
  CHECK(stage.command.argv == Lines{"-g", "blue"});
  CHECK(stage.settings.image_entrypoint);
  CHECK(stage.command.environment ==
        std::map<std::string, std::string>{
            {"COLOUR", "blue"}, {"WEB_SERVICE_HOST", "web"}, {"WEB_SERVICE_PORT", "80"}});
  CHECK(stage.resources.to_string() == "cpus:0.25;mem:96");
  CHECK(stage.settings.mem_max == 160);
  CHECK(stage.kill_grace == 30s);
  CHECK(stage.settings.stop_delay == 5s);
  CHECK(stage.settings.network.mode == NetworkMode::cluster);
  CHECK(stage.settings.network.ports ==
        std::vector<PortMapping>{{.name = "http_api", .port = 80}, {.port = 81}});
  CHECK(stage.settings.checks.front().port == 80);
  CHECK(stage.settings.placement ==
        std::vector<PlacementRule>{{.attribute = "disk", .value = "ssd"}});
  CHECK(stage.settings.secrets.front().name == "db/password");
  CHECK(stage.settings.containers.front().image == "log:1");
  CHECK(file.service.deployment.healthy_min == 66);
  CHECK(file.service.deployment.extra_max == 50);
  CHECK(result.losses() ==
        Lines{"13: spec.template.spec.nodeSelector.disk",
              "20: spec.template.spec.containers[0].env[0].valueFrom.secretKeyRef",
              "26: spec.template.spec.containers[1].tty", "32: kind"});
}

TEST_CASE("an Ingress publishes what its Services select", "[import]") {
  const Converted result = convert(std::string(manifests) + R"yaml(---
kind: Ingress
metadata: {name: web}
spec:
  ingressClassName: nginx
  rules:
  - host: shop.example.org
    http: {paths: [{path: /api, pathType: Prefix, backend: {service: {name: web, port: {number: 81}}}}]}
  - host: www.example.org
    http: {paths: [{path: /api, pathType: Prefix, backend: {service: {name: web, port: {number: 81}}}}]}
)yaml");
  const jobfile::JobFile& file = result.file("web");
  CHECK(file.service.expose == ExposeSettings{.hosts = {"shop.example.org", "www.example.org"},
                                              .path = "/api",
                                              .port = "port81"});
  CHECK(file.job.stages.front().settings.network.ports.back().name == "port81");
}

TEST_CASE("a manifest without resources has no limit of its memory", "[import]") {
  const Converted web = convert(workload("Deployment", "replicas: 1", "volumes: []", "ports: []"));
  CHECK(web.only().resources.to_string() == "cpus:0.1");
  const std::string toml = jobfile::job_toml(web.imported.jobs.front().job, {});
  CHECK(toml.find("cpus") == std::string::npos);
  CHECK(web.says("without a limit of its memory"));
}

TEST_CASE("a request of memory does not become a limit", "[import]") {
  const Converted web = convert(workload("Deployment", "replicas: 1", "volumes: []",
                                         "resources: {requests: {cpu: 100m, memory: 32Mi}}"));
  CHECK(web.only().resources.to_string() == "cpus:0.1;mem:32");
  CHECK(web.only().settings.mem_burst);
}

TEST_CASE("references to variables are replaced as in Kubernetes", "[import]") {
  const Converted web = convert(
      workload("Deployment", "replicas: 1", "volumes: []",
               "env: [{name: PORT, value: \"8080\"}, {name: ESCAPED, value: \"$$(PORT)\"}, "
               "{name: URL, value: \"http://x:$(PORT)/$(LATER)\"}, {name: LATER, value: a},\n"
               "          {name: PW, valueFrom: {secretKeyRef: {name: s, key: k}}},\n"
               "          {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]\n"
               "        command: [/bin/sh, -c]\n"
               "        args: [\"echo $(date) on $(PORT) with $(PW) in $(POD) $$ $(\"]"));
  CHECK(web.only().command.argv ==
        Lines{"/bin/sh", "-c", "echo $(date) on 8080 with ${PW} in $(CLUSTER_HOSTNAME) $ $("});
  const auto& environment = web.only().command.environment;
  CHECK(environment.at("ESCAPED") == "$(PORT)");
  CHECK(environment.at("URL") == "http://x:8080/$(LATER)");
  CHECK_FALSE(web.only().settings.image_entrypoint);
}

TEST_CASE("the command of any container replaces the image's entrypoint", "[import]") {
  const Converted web = convert(workload(
      "Deployment", "replicas: 1",
      "initContainers: [{name: i, image: curl, command: [sh, -c, x]}, {name: j, image: k}]",
      "ports: []"));
  const auto& containers = web.only().settings.containers;
  REQUIRE(containers.size() == 2);
  CHECK_FALSE(containers[0].image_entrypoint);
  CHECK(containers[1].image_entrypoint);
  CHECK(containers[0].kind == ContainerKind::init);
}

TEST_CASE("a pod says by its restart policy whether it ends", "[import]") {
  const auto pod = [](const std::string& policy) {
    return convert("kind: Pod\nmetadata: {name: p, labels: {app: web}}\nspec:\n  " + policy +
                   "\n  containers: [{name: a, image: b}]\n---\nkind: Service\n"
                   "metadata: {name: p}\nspec: {selector: {app: web}, ports: [{port: 8080}]}\n");
  };
  const Converted always = pod("restartPolicy: Always");
  CHECK(always.file("p").job.kind == JobKind::service);
  CHECK(always.only().settings.network.ports.front().port == 8080);
  CHECK_FALSE(always.says("selector"));
  CHECK(pod("restartPolicy: Never").file("p").job.kind == JobKind::batch);
  const Converted on_failure = pod("restartPolicy: OnFailure");
  CHECK(on_failure.file("p").job.kind == JobKind::batch);
  CHECK(on_failure.only().settings.restart.restarts_max > 1000);
}

TEST_CASE("a pod on the machine's network has the machine's ports", "[import]") {
  const Converted web = convert(
      workload("Deployment", "replicas: 1", "hostNetwork: true",
               "ports: [{name: admin, containerPort: 81}, {name: http, containerPort: 80}]"));
  CHECK(web.only().resources.to_string() == "cpus:0.1;ports:[80-81]");
  CHECK(web.only().settings.network.mode == NetworkMode::host);
  CHECK(web.only().settings.network.ports ==
        std::vector<PortMapping>{{.name = "http"}, {.name = "admin"}});
}

TEST_CASE("names have a namespace if there are several", "[import]") {
  const auto deployment = [](const std::string& space) {
    return "kind: Deployment\nmetadata: {name: web, namespace: " + space +
           "}\nspec: {template: {spec: {containers: [{name: a, image: b}]}}}\n---\n";
  };
  const Converted both = convert(deployment("test") + deployment("prod"));
  CHECK(both.file("test-web").job.kind == JobKind::service);
  CHECK(both.file("prod-web").job.kind == JobKind::service);
  CHECK(convert(deployment("prod")).file("web").job.kind == JobKind::service);
}

TEST_CASE("jobs of Kubernetes are batches", "[import]") {
  const Converted indexed =
      convert(workload("Job", "completions: 3\n  completionMode: Indexed", "restartPolicy: Never",
                       "command: [sh, -c, \"echo $JOB_COMPLETION_INDEX\"]"));
  CHECK(indexed.file("web").job.kind == JobKind::batch);
  CHECK(indexed.only().instances == 3);
  CHECK(indexed.only().attempts_max == 7);
  CHECK(indexed.only().command.environment.at("JOB_COMPLETION_INDEX") == "$(CLUSTER_INDEX)");
  CHECK(indexed.only().settings.running_max == 1);
  CHECK(convert(workload("Job", "parallelism: 4", "restartPolicy: Never", "ports: []"))
            .only()
            .instances == 4);

  const std::string cron_job =
      "kind: CronJob\nmetadata: {name: nightly}\nspec:\n  schedule: \"0 3 * * *\"\n"
      "  timeZone: Europe/Berlin\n  concurrencyPolicy: Forbid\n  jobTemplate: "
      "{spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: b}]}}}}\n";
  const Converted nightly = convert(cron_job);
  CHECK(nightly.file("nightly").job.kind == JobKind::batch);
  CHECK(nightly.file("nightly").schedule ==
        ScheduleSettings{.times = "0 3 * * *", .time_zone = "Europe/Berlin"});
  const Converted prompt = convert(cron_job + "  startingDeadlineSeconds: 30\n");
  CHECK(prompt.file("nightly").schedule.missed == MissedRuns::skip);
  CHECK_FALSE(prompt.says("startingDeadlineSeconds"));
  CHECK(convert(cron_job + "  startingDeadlineSeconds: 200\n").says("at most a minute late"));
  // Its runs would pile up, because no agent may start them.
  const Converted suspended = convert(cron_job + "  suspend: true\n");
  CHECK(suspended.file("nightly").schedule == ScheduleSettings());
  CHECK(suspended.says("the schedule \"0 3 * * *\" was left out"));
}

TEST_CASE("a Job of Kubernetes says which failures are tried again", "[import]") {
  const auto job = [](const std::string& spec) {
    return convert(workload("Job", spec, "restartPolicy: Never", "ports: []"));
  };
  const Converted policy =
      job("completions: 20000\n  parallelism: 50\n  completionMode: Indexed\n"
          "  backoffLimitPerIndex: 2\n  activeDeadlineSeconds: 3600\n"
          "  podFailurePolicy:\n    rules:\n"
          "    - action: Count\n      onExitCodes: {operator: In, values: [3]}\n"
          "    - action: FailIndex\n      onExitCodes: {operator: In, values: [3, 42, 137]}\n"
          "    - action: Ignore\n      onPodConditions: [{type: DisruptionTarget}]");
  const StageSpec& stage = policy.only();
  CHECK(stage.instances == 20'000);
  CHECK(stage.settings.array == "0-19999");
  CHECK(stage.settings.running_max == 50);
  CHECK(stage.attempts_max == 3);
  CHECK(stage.settings.keep_going);
  CHECK(stage.settings.retry_on == std::vector<std::string>{"exit 1-41", "exit 43-136",
                                                            "exit 138-255", "signal 1-8",
                                                            "signal 10-64"});
  CHECK(policy.file("web").job.settings.job_time_max == 1h);
  CHECK_FALSE(policy.says("podFailurePolicy"));

  const Converted only =
      job("backoffLimit: 1\n  podFailurePolicy: {rules: [{action: FailJob, onExitCodes: "
          "{operator: NotIn, values: [75]}}]}");
  CHECK(only.only().attempts_max == 2);
  CHECK(only.only().settings.retry_on == std::vector<std::string>{"exit 75"});
  CHECK_FALSE(only.only().settings.keep_going);
}

TEST_CASE("a claim template replaces the pod's volume of the same name", "[import]") {
  const auto [volume, may_have_data] =
      GENERATE(table<std::string, bool>({{"persistentVolumeClaim: {claimName: old}", true},
                                         {"hostPath: {path: /old}", true},
                                         {"emptyDir: {}", false},
                                         {"configMap: {name: missing}", false},
                                         {"nfs: {server: a}", false}}));
  const Converted db = convert(workload(
      "StatefulSet", "replicas: 2\n  volumeClaimTemplates: [{metadata: {name: data}}]",
      "volumes: [{name: data, " + volume + "}]", "volumeMounts: [{name: data, mountPath: /data}]"));
  CHECK(db.only().settings.volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::persistent, .source = "data", .target = "/data"}});
  CHECK(db.says("the claim template of the same name replaces it"));
  CHECK(db.says("do not see data in") == may_have_data);
}

TEST_CASE("a kustomization selects the files of its folder", "[import]") {
  const auto pod = [](const std::string& name) {
    return "{kind: Pod, metadata: {name: " + name + "}, spec: {containers: [{name: c, image: x}]}}";
  };
  std::map<std::string, std::string> disk{
      {"k/db.yaml", "---\n" + pod("db")},
      {"k/chart/a.yaml", "{{ template }}"},
      {"k/tools/reset.yaml", "---\n" + pod("reset")},
      {"k/tools/kustomization.yaml", "resources: [reset.yaml]"},
      {"k/web/Kustomization", "resources: [web.yaml, ../db.yaml, ..]"},
      {"k/web/web.yaml", "---\n" + pod("web")},
      {"k/web/old.yaml", "---\n" + pod("old")},
      {"base/kustomization.yml", "resources: [queue.yaml]"},
      {"base/queue.yaml", "---\n" + pod("queue")}};
  ImportRequest request{
      .read_file = [&](const std::string& file, const std::string& path) -> Result<std::string> {
        const auto found =
            disk.find((std::filesystem::path(file).parent_path() / path).lexically_normal());
        if (found == disk.end()) return Error{Errc::not_found, path};
        return found->second;
      }};
  const auto import_folder = [&](const std::string& kustomization) {
    disk["k/kustomization.yaml"] = kustomization;
    ImportRequest all = request;
    for (const auto& [name, bytes] : disk) {
      if (name.starts_with("k/"))
        all.files.push_back({.name = name, .bytes = bytes, .is_found = true});
    }
    return convert(all);
  };
  const auto names = [](const Converted& result) {
    CHECK(result.imported.errors.empty());
    Lines all;
    for (const ImportedJob& job : result.imported.jobs) all.push_back(job.job.name);
    return all;
  };
  const auto is_refused = [](const Converted& result) {
    return std::ranges::any_of(result.imported.remarks, &Remark::is_fatal);
  };

  const Converted db = import_folder("kind: Kustomization\nresources: [./db.yaml]");
  CHECK(names(db) == Lines{"db"});
  CHECK(db.says("does not list k/chart/a.yaml, k/tools/kustomization.yaml, k/tools/reset.yaml"));
  CHECK_FALSE(is_refused(db));
  CHECK(names(import_folder("resources: [web/, db.yaml]\nbases: [../base]")) ==
        Lines{"db", "web", "queue"});
  CHECK(names(import_folder("kind: Kustomization")).empty());
  for (const char* text :
       {"resources: [missing.yaml]", "resources: [chart]", "resources: ['https://example.org/a']",
        "resources: [db.yaml]\npatches: [{path: web/old.yaml}]"}) {
    CAPTURE(text);
    CHECK(is_refused(import_folder(text)));
  }
  request.files = {{.name = "k/tools/reset.yaml", .bytes = disk["k/tools/reset.yaml"]}};
  CHECK(names(import_folder("resources: [db.yaml]")) == Lines{"reset", "db"});
}

TEST_CASE("instances of a StatefulSet have volumes of their own", "[import]") {
  const Converted db = convert(workload(
      "StatefulSet",
      "replicas: 2\n  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [RWO]}}]",
      "volumes: [{name: logs, persistentVolumeClaim: {claimName: logs}}]",
      "volumeMounts: [{name: data, mountPath: /data}, {name: logs, mountPath: /logs}]"));
  CHECK(db.only().settings.ordered);
  CHECK(db.only().settings.volumes ==
        std::vector<VolumeMount>{
            {.kind = VolumeKind::persistent, .source = "data", .target = "/data"},
            {.kind = VolumeKind::persistent,
             .source = "logs",
             .target = "/logs",
             .shared = true,
             .keep = true,
             .must_exist = true}});
  CHECK(db.only().settings.unreachable_max == 8760h);
  CHECK(db.file("web").service == ServiceSettings());
  CHECK(problem_of_ordered(db.file("web").service, db.only()).empty());
}

TEST_CASE("the volume of a claim must exist unless the files ask for a new one", "[import]") {
  const std::string claim = "\n---\nkind: PersistentVolumeClaim\nmetadata: {name: data}\nspec: ";
  const std::string volume =
      "\n---\nkind: PersistentVolume\nmetadata: {name: p}\nspec: {storageClassName: nfs}";
  const auto must_exist = [](const std::string& others) {
    const Converted web = convert(
        workload("Deployment", "", "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]",
                 "volumeMounts: [{name: v, mountPath: /v}]") +
        others);
    const VolumeMount& mount = web.only().settings.volumes.at(0);
    CHECK(web.says("cluster run --volume data:v true") == mount.must_exist);
    return mount.must_exist;
  };
  CHECK(must_exist(""));
  CHECK(must_exist(claim + "{volumeName: p}"));
  CHECK(must_exist(claim + "{selector: {matchLabels: {a: b}}}"));
  CHECK(must_exist(claim + "{storageClassName: nfs}" + volume));
  CHECK_FALSE(must_exist(claim + "{}"));
  CHECK_FALSE(must_exist(claim + "{storageClassName: fast}" + volume));
}

TEST_CASE("a StorageClass makes the volumes of a StatefulSet external", "[import]") {
  const std::string set =
      workload("StatefulSet",
               "volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: fast, "
               "volumeMode: Filesystem, resources: {requests: {storage: 2Gi}}}}]",
               "volumes: []", "volumeMounts: [{name: data, mountPath: /data}]");
  const std::string head =
      "\n---\napiVersion: storage.k8s.io/v1\nkind: StorageClass\n"
      "metadata: {name: fast}\n";
  const VolumeMount local{.kind = VolumeKind::persistent, .source = "data", .target = "/data"};

  const Converted db = convert(set + head +
                               "provisioner: disks.example.org\nmountOptions: [noatime]\n"
                               "parameters: {type: ssd, csi.storage.k8s.io/fstype: xfs, "
                               "csi.storage.k8s.io/provisioner-secret-name: login}\n");
  VolumeMount external = local;
  external.size_max = std::uint64_t{2} << 30;
  external.csi = {.driver = "disks.example.org",
                  .parameters = {{"type", "ssd"}},
                  .file_system = "xfs",
                  .mount_options = {"noatime"}};
  CHECK(db.only().settings.volumes == std::vector{external});
  CHECK(db.says("plug-ins get no secrets"));

  const Converted unknown = convert(set);
  CHECK(unknown.only().settings.volumes == std::vector{local});
  CHECK(unknown.says("names a StorageClass that is in no file"));
  const Converted built_in = convert(set + head + "provisioner: kubernetes.io/no-provisioner\n");
  CHECK(built_in.only().settings.volumes == std::vector{local});
  CHECK(built_in.says("is no CSI plug-in"));
}

TEST_CASE("other kinds of workloads are services", "[import]") {
  const Converted agent =
      convert(workload("DaemonSet", "minReadySeconds: 1", "volumes: []", "ports: []"));
  CHECK(agent.file("web").job.kind == JobKind::service);
  CHECK(agent.file("web").service.every_agent);
  CHECK(agent.only().settings.placement.empty());
  const Converted old = convert(workload(
      "ReplicationController", "replicas: 2\n  selector: {app: web}", "volumes: []", "ports: []"));
  CHECK(old.only().instances == 2);
  const Converted none = convert(workload("Deployment", "replicas: 0", "volumes: []", "ports: []"));
  CHECK(none.only().settings.placement.front().attribute == "suspended");
}

TEST_CASE("objects find each other across files and lists", "[import]") {
  const Converted result = convert(ImportRequest{
      .files = {
          {.name = "service.yaml",
           .bytes = "kind: Service\nmetadata: {name: db}\nspec: {selector: {app: db}, ports: "
                    "[{port: 5432}]}\n"},
          {.name = "list.yaml",
           .bytes = "kind: List\nitems:\n- kind: ConfigMap\n  metadata: {name: c}\n  data: "
                    "{a: \"1\", b: \"2\"}\n- kind: HorizontalPodAutoscaler\n  metadata: {name: "
                    "h}\n  spec: {minReplicas: 2, maxReplicas: 5, scaleTargetRef: {kind: "
                    "Deployment, name: store}, targetCPUUtilizationPercentage: 80}\n"},
          {.name = "web.yaml",
           .bytes =
               workload("Deployment", "replicas: 1", "volumes: [{name: c, configMap: {name: c}}]",
                        "volumeMounts: [{name: c, mountPath: /c}]\n"
                        "        env: [{name: DB, value: \"db:5432\"}]")},
          {.name = "db.yaml",
           .bytes = "kind: Deployment\nmetadata: {name: store}\nspec: {template: {metadata: "
                    "{labels: {app: db}}, spec: {containers: [{name: a, image: b}]}}}\n"}}});
  CHECK(result.stage("store").settings.network.ports.front().port == 5432);
  CHECK(result.file("store").service.scaling.instances_max == 5);
  CHECK(result.file("store").service.scaling.rules.front().target == 0.8);
  CHECK(result.stage("web").settings.secrets ==
        std::vector<SecretUse>{{.name = "c/a", .file = "/c/a", .mode = "0644"},
                               {.name = "c/b", .file = "/c/b", .mode = "0644"}});
  const auto with_values = std::ranges::find_if(
      result.imported.jobs, [](const ImportedJob& one) { return !one.values.empty(); });
  REQUIRE(with_values != result.imported.jobs.end());
  CHECK(with_values->values == std::map<std::string, std::string>{{"c/a", "1"}, {"c/b", "2"}});
  CHECK(result.stage("store").settings.network.aliases.at(0).name == "db");
  CHECK(result.losses().empty());
}

TEST_CASE("names of services in other files are reported", "[import]") {
  const Converted web = convert(workload(
      "Deployment", "replicas: 1", "volumes: []",
      "env: [{name: DB, value: \"db.shop.svc:5432\"}, {name: FILE, value: \"/a/Orders.svc\"}]"));
  CHECK(web.says("env[0].value names the host db, a service that was not converted"));
  CHECK_FALSE(web.says("env[1].value names"));
}

TEST_CASE("pods are kept apart and together by rules for placement", "[import]") {
  const Converted web = convert(workload(
      "Deployment", "replicas: 2",
      "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: "
      "kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}, nodeAffinity: "
      "{preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, preference: "
      "{matchExpressions: [{key: disk, operator: In, values: [ssd, nvme]}]}}]}}",
      "securityContext: {capabilities: {drop: [all], add: [CAP_NET_ADMIN]}}"));
  CHECK(
      web.only().settings.placement ==
      std::vector<PlacementRule>{
          {.attribute = "disk", .rule = PlacementOperator::like, .value = "ssd|nvme", .weight = 5},
          {.rule = PlacementOperator::unique}});
  CHECK(web.only().settings.drop_capabilities == Lines{"ALL"});
  CHECK(web.only().settings.add_capabilities == Lines{"NET_ADMIN"});
}

TEST_CASE("images that another program was meant to name are reported", "[import]") {
  const Converted result = convert(
      "kind: Pod\nmetadata: {name: p}\nspec:\n  containers:\n"
      "  - name: a\n    image: ${{ registry }}/shop:latest\n"
      "  - name: b\n    image: example.com/<USER>/shop\n"
      "  - name: c\n    image: example.com:5000/team/shop:1.2\n");
  CHECK(result.only().settings.image == "${{registry}}/shop:latest");
  CHECK(result.only().settings.containers.back().image == "example.com:5000/team/shop:1.2");
  const Lines losses = result.losses();
  CHECK(std::ranges::count(losses, "6: spec.containers[0].image") == 1);
  CHECK(std::ranges::count(losses, "8: spec.containers[1].image") == 1);
}

TEST_CASE("a Service gives its workload names, variables and published ports", "[import]") {
  const auto with_service = [](const std::string& spec) {
    return convert(
        workload(
            "Deployment", "replicas: 3", "volumes: []",
            "args: [\"$(MY_API_SERVICE_HOST):$(MY_API_SERVICE_PORT_HTTP)\", my-api.default.svc]\n"
            "        ports: [{name: own, containerPort: 8080}]") +
        "---\nkind: Service\nmetadata: {name: my-api}\nspec: {selector: {app: web}, " + spec +
        "}\n");
  };
  using Published = std::vector<PublishedPort>;
  const Converted inner = with_service("ports: [{name: http, port: 80, targetPort: own}]");
  const std::vector<ServiceAliasPort> ports{{.port = 80, .target = 8080, .name = "http"}};
  CHECK(inner.only().settings.network.aliases ==
        std::vector<ServiceAlias>{{.name = "my-api", .ports = ports},
                                  {.name = "my-api.default", .ports = ports}});
  CHECK(inner.only().settings.network.publish.empty());
  CHECK(inner.only().command.argv.front() == "my-api:80");
  CHECK(inner.losses().empty());

  CHECK(with_service("type: NodePort, ports: [{port: 80, nodePort: 30080}, {port: 81}]")
            .only()
            .settings.network.publish == Published{{.port = 30080, .target = 80}, {.target = 81}});
  CHECK(with_service("type: LoadBalancer, ports: [{port: 80, targetPort: 8080}]")
            .only()
            .settings.network.publish == Published{{.port = 80, .target = 8080}});
  CHECK(with_service("clusterIP: None").only().settings.network.aliases.at(0).headless);
  CHECK(with_service("loadBalancerSourceRanges: [10.0.0.0/8]").imported.remarks.back().is_fatal);
}

TEST_CASE("the values of Secrets are kept apart from the job file", "[import]") {
  const std::string secret =
      GENERATE("kind: Secret\nmetadata: {name: db}\ndata: {pw: aHVudGVyMg==}",
               "kind: Secret\nmetadata: {name: db}\nstringData: {pw: hunter2}",
               "secretGenerator: [{name: db, literals: [pw=hunter2]}]");
  const Converted web = convert(
      secret + "\n---\n" +
      workload(
          "Deployment", "replicas: 1",
          "volumes: [{name: s, secret: {secretName: db, defaultMode: 0440}}]",
          "envFrom: [{secretRef: {name: db}}]\n        volumeMounts: [{name: s, mountPath: /s}]"));
  CHECK(web.only().settings.secrets ==
        std::vector<SecretUse>{{.name = "db/pw", .variable = "pw"},
                               {.name = "db/pw", .file = "/s/pw", .mode = "0440"}});
  CHECK(web.imported.jobs.front().private_values.at("db/pw") == "hunter2");
  CHECK(web.imported.jobs.front().values.empty());
  CHECK(web.losses().empty());
}

TEST_CASE("the pods of a StatefulSet have names of their own", "[import]") {
  const Converted web =
      convert(workload("StatefulSet", "serviceName: peers", "volumes: []",
                       "env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]"));
  CHECK(web.only().settings.ordered);
  CHECK(web.only().command.environment.at("POD") == "web-$(CLUSTER_INDEX)");
  CHECK(web.losses().empty());
}

TEST_CASE("a NetworkPolicy is accepted only if it keeps nobody out", "[import]") {
  const auto accepts = [](const Lines& policies) {
    std::string text = workload("Deployment", "replicas: 1", "volumes: []",
                                "ports: [{name: http, containerPort: 80}]");
    for (const std::string& spec : policies)
      text += "---\nkind: NetworkPolicy\nmetadata: {name: p}\nspec: {" + spec + "}\n";
    return std::ranges::none_of(convert(text).imported.remarks, &Remark::is_fatal);
  };
  CHECK(
      accepts({"policyTypes: [Ingress, Egress], egress: [{}], ingress: [{ports: [{port: 80}]}]"}));
  CHECK(accepts({"ingress: [{ports: [{port: 70, endPort: 90}]}]"}));
  CHECK(accepts({"podSelector: {}", "ingress: [{ports: [{port: http}]}]"}));
  CHECK(accepts({"podSelector: {matchLabels: {app: other}}"}));
  CHECK_FALSE(accepts({"podSelector: {}"}));
  CHECK_FALSE(accepts({"ingress: [{ports: [{port: 81}, {port: 80, protocol: UDP}]}]"}));
  CHECK_FALSE(accepts({"ingress: [{from: [{podSelector: {matchLabels: {app: a}}}]}]"}));
  CHECK_FALSE(accepts({"ingress: [{}], egress: [{ports: [{port: 53}]}]"}));
}

TEST_CASE("only the hooks of installations and upgrades become jobs", "[import]") {
  std::string text = workload("Deployment", "replicas: 1", "volumes: []", "ports: []");
  for (const std::string event :
       {"post-install", "pre-delete", "post-rollback", "test", "test-success"}) {
    text += "---\nkind: Pod\nmetadata: {name: " + event + ", annotations: {helm.sh/hook: " + event +
            "}}\nspec: {restartPolicy: Never, containers: [{name: a, image: b}]}\n";
  }
  const Converted chart = convert(text);
  REQUIRE(chart.imported.jobs.size() == 2);
  CHECK(chart.imported.jobs[1].conditions ==
        std::vector<ApplicationDependency>{
            {.name = "web", .condition = DependencyCondition::started}});
  CHECK(chart.says("a pre-delete hook, which was left out"));
}

TEST_CASE("a pod may use processors up to its limit", "[import]") {
  const std::string text = workload("Deployment", "replicas: 1", "volumes: []",
                                    "resources: {requests: {cpu: 100m}, limits: {cpu: 750m}}");
  const Converted web = convert(text);
  CHECK(web.only().resources.to_string() == "cpus:0.1");
  CHECK(web.only().settings.cpus_max == 0.75);
  CHECK(convert(text + "      - {name: b, image: b}\n").says("CPU limit, which is not enforced"));
}

TEST_CASE("a volume that nothing mounts needs no Secret", "[import]") {
  const std::string volumes = "volumes: [{name: s, secret: {secretName: missing}}]";
  CHECK(convert(workload("Job", "", volumes, "ports: []")).losses().empty());
  CHECK(convert(workload("Job", "", volumes, "volumeMounts: [{name: s, mountPath: /s}]"))
            .says("names missing, which is in none"));
}

TEST_CASE("the ports that a NetworkPolicy would close get a warning", "[import]") {
  const std::string text = workload("Job", "", "volumes: []", "ports: [{containerPort: 80}]") +
                           "---\nkind: NetworkPolicy\nmetadata: {name: p}\nspec: ";
  CHECK(convert(text + "{ingress: [{ports: [{port: 80}]}]}").losses().size() == 1);
  CHECK(convert(text + "{ingress: [{}]}").losses().empty());
}

TEST_CASE("a Service is converted by its values", "[import]") {
  const std::string text = workload("StatefulSet", "serviceName: s", "volumes: []", "ports: []") +
                           "---\nkind: Service\nmetadata: {name: one}\nspec: {ports: [{port: 80}], "
                           "selector: {app: web, apps.kubernetes.io/pod-index: '0'}, ";
  CHECK(convert(text + "sessionAffinity: None, internalTrafficPolicy: Cluster}").losses().empty());
  CHECK(convert(text + "sessionAffinity: ClientIP}").losses().size() == 1);
  const Converted outside = convert(text + "type: NodePort}");
  CHECK(outside.says("single pods are not published"));
  CHECK(outside.only().settings.network.publish.empty());
}

TEST_CASE("a job file that is imported again has the same volume for a subPath", "[import]") {
  const Converted web = convert(workload(
      "Deployment", "replicas: 1", "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]",
      "volumeMounts: [{name: v, mountPath: /v, subPath: db}]"));
  CHECK(web.only().settings.volumes.at(0).source == "data-db-c86ba0");
  CHECK(web.only().settings.volumes.at(0).sub_path.empty());
  CHECK(web.says(R"(write source = "data" and sub_path = "db")"));
}

TEST_CASE("runAsNonRoot is checked where the manifest names the user", "[import]") {
  const auto with = [](const std::string& context) {
    return convert(workload("Job", "", "securityContext: {runAsNonRoot: true}",
                            "securityContext: {" + context + "}"));
  };
  CHECK_FALSE(with("runAsUser: 7").says("runAsNonRoot"));
  CHECK_FALSE(with("runAsUser: 0, runAsNonRoot: false").says("runAsNonRoot"));
  CHECK(std::ranges::any_of(with("runAsUser: 0").imported.remarks, &Remark::is_fatal));
  CHECK(with("").losses().size() == 1);
}

}  // namespace cluster::importing
