// Manifests of Kubernetes. What keeps pods running becomes a service, and Jobs become batches.
// ConfigMaps, Secrets, Services and autoscalers are taken into account where they are used.
#include <algorithm>
#include <cmath>
#include <set>
#include <unordered_map>
#include <utility>

#include "adapters/import/application_volumes.hpp"
#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/helm_hooks.hpp"
#include "adapters/import/kubernetes/kubernetes_cron.hpp"
#include "adapters/import/kubernetes/kubernetes_failures.hpp"
#include "adapters/import/kubernetes/kubernetes_ingress.hpp"
#include "adapters/import/kubernetes/kubernetes_pod.hpp"
#include "adapters/import/kubernetes/kubernetes_policies.hpp"
#include "adapters/import/kubernetes/kubernetes_services.hpp"
#include "adapters/import/kubernetes/kubernetes_storage.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::importing {
namespace kubernetes {
namespace {

constexpr std::uint32_t replicas_most = rules::instances_max;
constexpr std::uint32_t usual_part = 25;

// A percentage of the instances: "25%", or 1 of 4.
std::uint32_t percentage_of(const Json* value, std::uint32_t instances, std::uint32_t otherwise) {
  if (value == nullptr) return otherwise;
  double percentage = otherwise;
  const std::string text = value->is_string() ? value->get<std::string>() : value->dump();
  percentage = std::atof(text.c_str());
  if (!text.ends_with('%')) percentage *= 100.0 / std::max(instances, 1u);
  return static_cast<std::uint32_t>(std::clamp(std::ceil(percentage), 0.0, 100.0));
}

class WorkloadReader {
 public:
  WorkloadReader(const Objects& objects, Workload& workload, bool is_application)
      : objects_(objects),
        workload_(workload),
        findings_(*workload.object->findings),
        stage_(workload.job.job.stages.emplace_back(StageSpec{.name = "main"})),
        pod_{.objects = objects, .workload = workload, .stage = stage_, .findings = findings_} {
    workload.job.job.name = workload.job_name;
    pod_.is_application = is_application;
  }

  void read() {
    const Object& object = *workload_.object;
    if (object.kind == "Pod") return read_pod(object);
    FieldReader<object_fields> in(*object.value, object.place, findings_);
    skip_head(in);
    if (object.kind == "Job") {
      FieldReader<batch_job_fields> spec(in, "spec");
      read_batch(spec);
    } else if (object.kind == "CronJob") {
      FieldReader<cron_job_fields> spec(in, "spec");
      read_periodic(spec);
    } else if (object.kind == "StatefulSet") {
      FieldReader<stateful_set_fields> spec(in, "spec");
      accept_default(spec, "persistentVolumeClaimRetentionPolicy",
                     {{"whenDeleted", "Retain"}, {"whenScaled", "Retain"}});
      read_stateful(spec);
    } else if (object.kind == "DaemonSet") {
      FieldReader<daemon_set_fields> spec(in, "spec");
      read_on_each_agent(spec);
    } else {
      FieldReader<deployment_fields> spec(in, "spec");
      read_deployment(spec);
    }
  }

  static void skip_head(FieldReader<object_fields>& in) {
    for (const char* field : {"apiVersion", "kind", "metadata"}) in.ObjectReader::take(field);
  }

 private:
  DeploymentSettings& deployment() { return workload_.job.settings.deployment; }

  void read_pod(const Object& object) {
    const Json spec = object.value->value("spec", Json());
    const Json policy = spec.is_object() ? spec.value("restartPolicy", Json()) : Json();
    const bool runs_once = policy == "Never" || policy == "OnFailure";
    workload_.job.job.kind = runs_once ? JobKind::batch : JobKind::service;
    if (policy == "OnFailure") {
      stage_.settings.restart = {.restarts_max = 1'000'000,
                                 .delay = std::chrono::seconds(10),
                                 .delay_max = std::chrono::minutes(5)};
    }
    FieldReader<object_fields> in(*object.value, object.place, findings_);
    skip_head(in);
    const Json* own = in.take("spec");
    if (own == nullptr) return in.refuse("spec", "is missing");
    workload_.is_converted = true;
    const Json pod = {{"spec", *own}};
    read_pod_template(pod, object.place, pod_);
  }

  template <const FieldTable& table>
  void read_template(FieldReader<table>& in) {
    const Json* pod = in.take("template");
    if (pod == nullptr) return in.refuse("template", "is missing");
    workload_.is_converted = true;
    read_pod_template(*pod, in.place_of("template"), pod_);
    const Json* selector = in.take("selector");
    const auto labels = selector == nullptr
                            ? std::optional<Texts>()
                            : read_selector(*selector, in.place_of("selector"), findings_);
    const bool is_right = !labels || std::ranges::includes(workload_.labels, *labels);
    if (!is_right) in.refuse("selector", "selects other pods than those of the template");
  }

  template <const FieldTable& table>
  void read_service(FieldReader<table>& in) {
    workload_.job.job.kind = JobKind::service;
    const Duration healthy = in.seconds("minReadySeconds", 0);
    if (healthy > Duration()) deployment().healthy_for = healthy;
    read_template(in);
  }

  template <const FieldTable& table>
  void read_instances(FieldReader<table>& in) {
    const std::uint32_t replicas = in.whole("replicas", 1, replicas_most);
    stage_.instances = std::max(replicas, 1u);
    if (replicas == 0) suspend(stage_, in.place_of("replicas"), findings_);
  }

  void read_strategy(FieldReader<strategy_fields>& in) {
    if (in.text("type") == "Recreate") deployment().healthy_min = deployment().extra_max = 0;
    FieldReader<rolling_update_fields> parts(in, "rollingUpdate");
    if (parts.is_missing()) return;
    const std::uint32_t count = stage_.instances;
    const std::uint32_t missing =
        percentage_of(parts.take("maxUnavailable"), count, 100 - deployment().healthy_min);
    deployment().healthy_min = 100 - missing;
    deployment().extra_max = percentage_of(parts.take("maxSurge"), count, deployment().extra_max);
  }

  void read_deployment(FieldReader<deployment_fields>& in) {
    read_instances(in);
    deployment().healthy_min = 100 - usual_part;
    deployment().extra_max = usual_part;
    constexpr double usual_deadline = 600;
    deployment().deadline = std::max<Duration>(
        in.seconds("progressDeadlineSeconds", usual_deadline), std::chrono::seconds(1));
    FieldReader<strategy_fields> strategy(in, "strategy");
    read_strategy(strategy);
    if (in.truth("paused", false)) in.refuse("paused", "is true; use `cluster pause`");
    read_service(in);
  }

  void read_stateful(FieldReader<stateful_set_fields>& in) {
    read_instances(in);
    in.each("volumeClaimTemplates", [&](const Json& item, const std::string& at) {
      FieldReader<object_fields> claim(item, at, findings_);
      skip_head(claim);
      FieldReader<claim_template_fields> spec(claim, "spec");
      VolumeMount volume = read_claim_template(spec, objects_);
      const Json its = item.is_object() ? item.value("metadata", Json()) : Json();
      const Json name = its.is_object() ? its.value("name", Json()) : Json();
      if (!name.is_string()) return claim.refuse("metadata", "has no name");
      volume.source = job_name(name.get<std::string>());
      std::ranges::replace(volume.source, '.', '-');  // Each instance has one: "web.0.data".
      pod_.volumes[name.get<std::string>()].mount = std::move(volume);
      stage_.settings.ordered = true;
    });
    // Only the instances of an ordered service have DNS names of their own.
    pod_.subdomain = in.text("serviceName");
    pod_.is_indexed = true;
    if (!pod_.subdomain.empty()) stage_.settings.ordered = true;
    // Instances that are not ordered start together in any case.
    const bool is_parallel = in.text("podManagementPolicy") == "Parallel";
    workload_.job.settings.parallel_start = is_parallel && stage_.settings.ordered;
    if (!stage_.settings.ordered) {
      // One instance after the other ends before its successor starts.
      deployment().healthy_min = 100 * (stage_.instances - 1) / stage_.instances;
      deployment().extra_max = 0;
    }
    FieldReader<strategy_fields> strategy(in, "updateStrategy");
    read_strategy(strategy);
    read_service(in);
  }

  void read_on_each_agent(FieldReader<daemon_set_fields>& in) {
    deployment().healthy_min = deployment().extra_max = 0;
    FieldReader<strategy_fields> strategy(in, "updateStrategy");
    read_strategy(strategy);
    stage_.settings.placement.push_back({.rule = PlacementOperator::unique});
    workload_.job.settings.every_agent = true;
    read_service(in);
  }

  void read_batch(FieldReader<batch_job_fields>& in) {
    const std::uint32_t at_once = in.whole("parallelism", 1, replicas_most);
    // Without completions, as many pods run as may run at once.
    const std::uint32_t tasks =
        in.whole("completions", std::max(at_once, 1u), rules::array_tasks_max);
    stage_.instances = std::max(tasks, 1u);
    if (stage_.instances > replicas_most) {
      stage_.settings.array = "0-" + std::to_string(stage_.instances - 1);
    }
    const bool is_suspended = in.truth("suspend", false) || at_once == 0;
    if (is_suspended)
      suspend(stage_, in.place_of(at_once == 0 ? "parallelism" : "suspend"), findings_);
    if (at_once < stage_.instances) stage_.settings.running_max = at_once;
    read_failures(in, stage_);
    pod_.is_indexed = in.text("completionMode") == "Indexed";
    read_template(in);
    workload_.job.job.settings.job_time_max = in.seconds("activeDeadlineSeconds", 0);
  }

  void read_periodic(FieldReader<cron_job_fields>& in) {
    const std::string policy = in.text("concurrencyPolicy", "Allow");
    workload_.job.schedule = {.times = in.text("schedule"),
                              .time_zone = in.text("timeZone"),
                              .overlap = policy == "Forbid"    ? RunOverlap::skip
                                         : policy == "Replace" ? RunOverlap::replace
                                                               : RunOverlap::allow};
    translate_kubernetes_cron(workload_.job.schedule);
    read_lateness(in);
    if (in.truth("suspend", false)) suspend(stage_, in.place_of("suspend"), findings_);
    FieldReader<job_template_fields> job(in, "jobTemplate");
    job.take("metadata");
    FieldReader<batch_job_fields> spec(job, "spec");
    read_batch(spec);
  }

  // `MissedRuns::skip` runs nothing that is more than a minute late.
  void read_lateness(FieldReader<cron_job_fields>& in) {
    constexpr Duration skipped_after = std::chrono::minutes(1);
    if (!in.has("startingDeadlineSeconds")) return;
    const Duration latest = in.seconds("startingDeadlineSeconds", 0);
    workload_.job.schedule.missed = MissedRuns::skip;
    if (latest > skipped_after) {
      in.refuse(
          "startingDeadlineSeconds",
          "lets runs begin later than here, where `missed` is \"skip\": at most a minute late");
    }
  }

  const Objects& objects_;
  Workload& workload_;
  Findings& findings_;
  StageSpec& stage_;
  PodContext pod_;
};

// The objects that change what others became.
class HelperReader {
 public:
  explicit HelperReader(Objects& objects) : objects_(objects) {
    std::vector<Workload>& workloads = objects.workloads();
    for (std::size_t i = 0; i < workloads.size(); ++i) {
      const Object& object = *workloads[i].object;
      by_name_.emplace(object.space + "/" + object.kind + "/" + object.name, i);
    }
  }

  void read(const Object& object) {
    static const std::set<std::string, std::less<>> read_elsewhere = {
        "ConfigMap", "Secret",        "Ingress",      "StorageClass",
        "Namespace", "Kustomization", "NetworkPolicy"};
    if (read_elsewhere.contains(object.kind)) return;
    const std::string place = pointer(object.place, "kind");
    if (object.kind == "Service") {
      services_.read(object);
    } else if (object.kind == "HorizontalPodAutoscaler") {
      read_autoscaler(object);
    } else if (object.kind == "PersistentVolumeClaim") {
      FieldReader<object_fields> in(*object.value, object.place, *object.findings);
      WorkloadReader::skip_head(in);
      FieldReader<claim_fields> spec(in, "spec");
      spec.take("accessModes");
      accept_default(spec, "volumeMode", "Filesystem");
    } else if (object.kind.empty()) {
      object.findings->push_back({object.place, "has no kind, and was left out"});
    } else {
      object.findings->push_back({place, "is " + object.kind + ", which was not converted"});
    }
  }

  // Call it when all Services are known.
  void read_ingresses() {
    for (const Object& object : objects_.all()) {
      if (object.kind == "Ingress") read_ingress(object, services_.known(), objects_);
    }
  }

 private:
  void read_autoscaler(const Object& object) {
    FieldReader<object_fields> in(*object.value, object.place, *object.findings);
    WorkloadReader::skip_head(in);
    FieldReader<autoscaler_fields> spec(in, "spec");
    FieldReader<scale_target_fields> target(spec, "scaleTargetRef");
    target.take("apiVersion");
    const std::string kind = target.text("kind");
    const auto found = by_name_.find(object.space + "/" + kind + "/" + target.text("name"));
    ScalingSettings scaling{.instances_min = spec.whole("minReplicas", 1, replicas_most),
                            .instances_max = spec.whole("maxReplicas", 10, replicas_most)};
    const auto add = [&](const std::string& resource, double percentage) {
      scaling.rules.push_back(
          {.metric = resource == "memory" ? ScalingMetric::memory : ScalingMetric::cpu,
           .target = percentage / 100});
    };
    const double simple = spec.number("targetCPUUtilizationPercentage", 0);
    if (simple > 0) add("cpu", simple);
    spec.each("metrics", [&](const Json& item, const std::string& at) {
      FieldReader<metric_fields> metric(item, at, *object.findings);
      FieldReader<metric_resource_fields> resource(metric, "resource");
      FieldReader<metric_target_fields> goal(resource, "target");
      goal.take("type");
      const std::string name = resource.text("name");
      const double old = resource.number("targetAverageUtilization", 0);
      const double percentage = goal.number("averageUtilization", old);
      if (metric.text("type", "Resource") != "Resource" || percentage <= 0) {
        return metric.refuse("type", "is no average use of cpu or memory; write a scaling rule");
      }
      add(name, percentage);
    });
    if (found == by_name_.end() || !objects_.workloads()[found->second].is_converted) {
      return spec.refuse("scaleTargetRef", "names nothing that was converted");
    }
    if (objects_.workloads()[found->second].job.job.stages.front().settings.ordered) {
      return spec.refuse("scaleTargetRef",
                         "names a StatefulSet, whose size only people change here");
    }
    scaling.instances_min =
        std::clamp(scaling.instances_min, 1u, std::max(scaling.instances_max, 1u));
    objects_.workloads()[found->second].job.settings.scaling = std::move(scaling);
  }

  Objects& objects_;
  std::unordered_map<std::string, std::size_t> by_name_;
  ServiceConverter services_{objects_};
};

void set_ports(Workload& workload) {
  StageSpec& stage = workload.job.job.stages.front();
  NetworkSettings& network = stage.settings.network;
  if (workload.is_on_host) {
    workload.job.job.host_network_stages = {stage.name};
    std::vector<HostPort> ports;
    for (const PodPort& port : workload.ports) {
      ports.push_back({.name = port.name, .port = port.port, .protocol = port.protocol});
    }
    return use_host_ports(std::move(ports), stage);
  }
  std::set<std::string> names;
  for (const PodPort& port : workload.ports) {
    std::string name = variable_name(port.name);
    if (!names.insert(name).second) name.clear();
    network.ports.push_back(
        {.name = std::move(name), .port = port.port, .protocol = port.protocol});
  }
}

}  // namespace
}  // namespace kubernetes

void import_kubernetes(std::vector<Source*>& sources, bool is_application,
                       std::vector<ImportedJob>& jobs) {
  using namespace kubernetes;
  Objects objects(sources);
  for (Workload& workload : objects.workloads())
    WorkloadReader(objects, workload, is_application).read();
  HelperReader helpers(objects);
  for (const Object& object : objects.all()) {
    if (!Objects::runs_pods(object.kind)) helpers.read(object);
  }
  helpers.read_ingresses();
  report_foreign_services(objects);
  check_network_policies(objects);
  order_helm_hooks(objects.workloads());
  std::vector<JobSpec*> specs;
  for (Workload& workload : objects.workloads()) specs.push_back(&workload.job.job);
  colocate_volume_users(specs);
  for (Workload& workload : objects.workloads()) {
    if (!workload.is_converted) continue;
    set_ports(workload);
    ServiceSettings& settings = workload.job.settings;
    const std::string problem = problem_of_exposed_port(settings, workload.job.job.stages.front());
    if (!problem.empty()) {
      settings.expose.reset();
      settings.more_routes.clear();
      workload.object->findings->push_back(
          {workload.object->place, "is not published: " + problem});
    }
    workload.object->source->mark(workload.job, workload.object->place);
    jobs.push_back(std::move(workload.job));
  }
}

}  // namespace cluster::importing
