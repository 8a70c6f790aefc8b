// How a service is deployed, scaled and exposed: `JobSpec::service_settings`
// (cluster/job_spec.hpp).
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class DeploymentKind : std::uint8_t {
  rolling = 0,     // New instances replace old ones step by step.
  blue_green = 1,  // All new instances are ready before they replace all old ones at once.
};

// How a new version replaces the old one.
struct DeploymentSettings {
  DeploymentKind kind = DeploymentKind::rolling;
  // The number of new instances after each batch, as "1" or "25%". All others follow in a last
  // batch. Empty: there is only that one.
  std::vector<std::string> batches{};
  Duration pause{};  // After each batch but the last.
  // Waits for `cluster promote` after the first batch; with `blue_green` before the new version
  // replaces the old one.
  bool is_manual = false;
  // Asked after each batch. A status from 200 to 299 lets the deployment go on, and 403 ends it.
  std::string approval_url{};
  std::uint32_t healthy_min = 100;  // Percentage of the instances that are always ready.
  std::uint32_t extra_max = 100;    // Percentage of instances that may run in addition.
  // An instance counts as ready when it has been ready for this long. Default: 0 with health
  // checks. Without, 5 s, because a failing program runs briefly too; 1 s in a first deployment.
  std::optional<Duration> healthy_for{};
  // The deployment fails when no further new instance has become ready for this long. Pauses and
  // waiting for people do not count.
  Duration deadline = std::chrono::minutes(10);
  std::uint32_t failures_max =
      3;                 // The deployment fails after this many failures of new instances.
  bool rollback = true;  // A failed deployment goes back to the version before it.
  // With `healthy_min` 0: the deployment also counts running instances that fail a readiness check.
  bool accept_unhealthy = false;
  // Replaces one instance at a time: it ends, its successor starts, and the next follows once that
  // is ready. Two versions then run together even if their instances write to the same volume.
  bool in_place = false;
  CLUSTER_FIELDS(kind, batches, pause, is_manual | named("manual"), approval_url, healthy_min,
                 extra_max, healthy_for, deadline, failures_max, rollback, accept_unhealthy,
                 in_place)
  friend bool operator==(const DeploymentSettings&, const DeploymentSettings&) = default;
};

enum class ScalingMetric : std::uint8_t {
  cpu = 0,         // Used processors, as a part of what an instance asks for: 0.7.
  memory = 1,      // Used memory, as a part of what an instance asks for.
  service = 2,     // A metric that the instances serve at `path`, or a page at `url`; summed.
  prometheus = 3,  // The value of a query at `url`, for each instance.
  schedule = 4,    // The time of day: `steps` are not used.
};

// From this value of the metric on, `change` instances are added, or removed if it is negative.
struct ScalingStep {
  double from = 0;
  std::int32_t change = 0;
  CLUSTER_FIELDS(from, change)
  friend bool operator==(const ScalingStep&, const ScalingStep&) = default;
};

struct ScalingRule {
  std::string name{};
  ScalingMetric metric = ScalingMetric::cpu;
  // Target tracking: as many instances as bring the metric to this value. 0: `steps` decide.
  double target = 0;
  std::vector<ScalingStep> steps{};
  std::string query{};   // The name of the metric, or the Prometheus query.
  bool is_rate = false;  // The metric only grows; its growth in each second is meant.
  std::string url{};     // The Prometheus server; for `service` a page, such as a load balancer's.
  std::string port{};    // Name of the instances' port that serves the metric. Empty: the first.
  std::string path = "/metrics";
  // For `schedule`: a cron expression in UTC such as "0 8 * * 1-5", from which on `instances` are
  // the minimum.
  std::string cron{};
  std::uint32_t instances = 0;
  CLUSTER_FIELDS(name, metric, target, steps, query, is_rate | named("rate"), url, port, path, cron,
                 instances)
  friend bool operator==(const ScalingRule&, const ScalingRule&) = default;
};

// Without rules, the number of instances only changes on request. With several rules, the one that
// wants the most instances decides.
struct ScalingSettings {
  std::uint32_t instances_min = 1;  // 0: the service may be scaled to nothing.
  std::uint32_t instances_max = 10;
  std::vector<ScalingRule> rules{};
  Duration interval = std::chrono::seconds(15);
  // The number of instances follows the highest wish of this time, so that a short pause of the
  // load removes none.
  Duration down_after = std::chrono::minutes(5);
  Duration up_after{};  // The same for the lowest wish, before instances are added.
  CLUSTER_FIELDS(instances_min | named("min"), instances_max | named("max"), rules, interval,
                 down_after, up_after)
  friend bool operator==(const ScalingSettings&, const ScalingSettings&) = default;
};

// The protocol between the ingress and the instances of a service.
enum class IngressProtocol : std::uint8_t {
  http = 0,   // HTTP/1.1.
  https = 1,  // HTTP/1.1 over TLS.
  grpc = 2,   // HTTP/2 without TLS (h2c).
  grpcs = 3,  // HTTP/2 over TLS.
};

// A route by which the ingress sends external traffic to a service: docs/applications/ingress.md.
struct ExposeSettings {
  std::vector<std::string> hosts{};  // "shop.example.org", "*.example.org"; empty: every name.
  std::string path = "/";            // With everything below it.
  std::string port{};                // The name of one in `network.ports`; empty: the first of TCP.
  std::uint16_t tcp = 0;             // A port of the ingress that takes any connections; 0: HTTP.
  bool strip_path = false;           // The service sees "/users" for "/api/users".
  std::uint32_t weight = 100;  // Its share of the requests if others have the same host and path.
  bool sticky = false;         // A cookie keeps a client at its instance.
  std::uint32_t requests_max = 0;  // In each second, from one client's address; 0: no limit.
  // Plain HTTP is redirected. Default: if the ingress has a certificate for the host.
  std::optional<bool> https_only{};
  std::map<std::string, std::string> auth{};  // The hashes of passwords by user; empty: everybody.
  IngressProtocol protocol = IngressProtocol::http;
  // The CA certificates, in PEM, that verify instances with TLS. Empty: they are not verified.
  std::string tls_ca{};
  std::string tls_name{};  // The name in the instances' certificates. Default: the request's host.
  std::vector<std::string> groups{};  // Only ingresses of these groups serve it. Empty: "default".
  std::vector<std::string> allow_addresses{};  // The allowed clients: "10.0.0.0/8". Empty: all.
  std::vector<std::string>
      share_with{};  // These may use its hosts too: "role:web", "project:shop".
  CLUSTER_FIELDS(hosts | named("host"), path, port, tcp, strip_path, weight, sticky, requests_max,
                 https_only, auth, protocol, tls_ca, tls_name, groups, allow_addresses, share_with)
  friend bool operator==(const ExposeSettings&, const ExposeSettings&) = default;
};

// How a service is run beyond what its tasks do. The names of the fields are also the keys in job
// files (docs/applications/services.md).
struct ServiceSettings {
  DeploymentSettings deployment{};
  ScalingSettings scaling{};
  // Services that must be ready before a new version of this one is deployed.
  std::vector<std::string> depends_on{};
  // When machines join, at most this many instances at a time move there; 0: none.
  std::uint32_t moves_max = 1;
  // Texts that the cluster only stores, such as the form in which another API defined the service.
  std::map<std::string, std::string> notes{};
  std::optional<ExposeSettings> expose{};  // None: only the cluster's own clients reach it.
  // "wait", or how long an instance waits for an agent that is away and has its volumes. After
  // that it starts elsewhere with empty ones.
  std::string volume_lost = "wait";
  // For ordered services: a drain moves instances to other machines together with their volumes.
  bool volume_moves = false;
  // For ordered services: new instances do not wait until those before them are ready.
  bool parallel_start = false;
  bool pin_images = true;  // False: each new instance gets what the tags mean at that time.
  // The routes after `expose`. A job file writes all of them as `[[expose]]`.
  std::vector<ExposeSettings> more_routes{};
  // One instance runs on each agent that suits the service, whatever `instances` says.
  bool every_agent = false;
  CLUSTER_FIELDS(deployment, scaling, depends_on, moves_max, notes, expose, volume_lost,
                 volume_moves, parallel_start, pin_images, more_routes, every_agent)
  friend bool operator==(const ServiceSettings&, const ServiceSettings&) = default;
};

template <>
struct Words<DeploymentKind> {
  static constexpr std::array<std::string_view, 2> all{"rolling", "blue_green"};
};
template <>
struct Words<IngressProtocol> {
  static constexpr std::array<std::string_view, 4> all{"http", "https", "grpc", "grpcs"};
};
template <>
struct Words<ScalingMetric> {
  static constexpr std::array<std::string_view, 5> all{"cpu", "memory", "service", "prometheus",
                                                       "schedule"};
};

}  // namespace cluster
