// Requests of operators' tools about services (api/model/service.hpp), on the admin lane. They are
// encoded as JSON, so that they can grow with the services. Fields that a receiver does not know
// are ignored.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/job.hpp"
#include "api/model/project_scope.hpp"
#include "api/model/schedule.hpp"
#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/message_json.hpp"
#include "api/wire/network_rows.hpp"
#include "api/wire/task_standing.hpp"
#include "base/task/task_settings_fields.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/fields.hpp"
#include "cluster/project_names.hpp"
#include "cluster/result.hpp"

namespace cluster::wire {

// The response is ServiceRows.
struct GetServices {
  std::string name{};       // Empty: all services.
  std::uint64_t after = 0;  // With a name: responds once the service's revision exceeds this.
  Duration wait{};          // ... or after this time.
  bool volumes = false;     // Also says where their volumes are, and those of removed services.
  std::string project{};    // Only its rows. Empty: all projects.
  bool paged = false;
  std::string first{};  // It is `next` of the page before.
  CLUSTER_FIELDS(name, after, wait, volumes, project, paged, first)
  friend bool operator==(const GetServices&, const GetServices&) = default;
};

// Deploys a new version of the service `job.name`, or creates the service. With a schedule, it
// creates or replaces the schedule `job.name`, whose runs are copies of the job. The response is
// Done.
struct DeployRequest {
  JobSpec job;  // Its id is not used.
  ServiceSettings settings;
  ScheduleSettings schedule{};  // Without `times`, there is none.
  // The digests to pin, by the names of images. The leader looks up those that are missing, and
  // says in `image_problem` why it could not. An empty digest prevents the look-up.
  std::map<std::string, std::string> images{};
  std::string image_problem{};
  // A new schedule also gets a run for a time that has passed by at most this much.
  Duration start_grace{};
  bool wants_version = false;  // For a service, the response is Deployed.
  bool is_forced = false;      // Instances may be stopped for a version that cannot fit.
  // For `TaskSettings::image_volumes`: the `image_volumes_text` of the image, or any other text if
  // its volumes are unknown. Empty: the leader looks them up.
  std::string image_volumes{};
  bool is_image_missing = false;  // No agent can get the image that `image_problem` names.
  CLUSTER_FIELDS(job, settings, schedule, images, image_problem, start_grace, wants_version,
                 is_forced, image_volumes, is_image_missing)
  friend bool operator==(const DeployRequest&, const DeployRequest&) = default;
};

// The state of a service directly after a change.
struct Deployed {
  std::uint32_t version = 0;  // The version that it has, or that is being deployed.
  bool is_deploying = false;
  bool is_rolling_back = false;  // The deployment of `version` is being undone.
  bool is_same = false;          // The request has changed nothing.
  std::vector<std::string> warnings{};
  CLUSTER_FIELDS(version, is_deploying, is_rolling_back, is_same, warnings)
  friend bool operator==(const Deployed&, const Deployed&) = default;
};

enum class ServiceAction : std::uint8_t {
  scale = 0,     // To `number` instances. Also for jobs of kind `service` that are no service's.
  rollback = 1,  // To the version `number`; 0: the one before the current.
  pause = 2,     // The current deployment.
  resume = 3,
  promote = 4,  // Continues a deployment that waits for it.
  cancel = 5,   // Goes back to the version before the current deployment.
  restart = 6,  // Deploys the current version again.
  remove = 7,   // Stops all instances, then removes the service.
  // Forgets where `volume` is, which its instance must not need any more. Also for services that
  // were removed.
  forget_volume = 8,
  // Moves the instance `volume.instance` with all its volumes to the agent `volume.agent`; empty:
  // to any that has room.
  move_volumes = 9,
  cancel_move = 10,  // That of the instance `volume.instance`.
  // The instance of `volume` uses the copies on the agent `volume.agent`; empty: it starts with
  // this volume empty. Refused if `volume.generation` is neither 0 nor the current one.
  use_volume = 11,
  grow_volume = 12,  // Deploys the current version with `size` for `volume`.
};
// The response is Done.
struct ChangeServiceRequest {
  std::string name{};
  ServiceAction action = ServiceAction::scale;
  std::uint32_t number = 0;
  bool is_forced = false;  // An ordered service may lose the majority of its instances at once.
  VolumeHome volume{};
  std::uint64_t size = 0;      // In bytes.
  bool wants_version = false;  // If the service's record is changed, the response is Deployed.
  std::string reason{};  // For `scale` and `remove`: it is appended to `ScalingDecision::why`.
  ScalingCause cause = ScalingCause::other;  // For `scale`.
  CLUSTER_FIELDS(name, action, number, is_forced | named("force"), volume, size, wants_version,
                 reason, cause)
  friend bool operator==(const ChangeServiceRequest&, const ChangeServiceRequest&) = default;
};

using cluster::VersionCount;
struct ServiceRow {
  ServiceRecord record{};
  std::uint64_t revision = 0;
  std::vector<VersionCount> counts{};  // Only versions with instances are in it.
  TaskStanding standing{};             // That of the version that serves.
  std::uint64_t restarts = 0;
  std::string problem{};
  CLUSTER_FIELDS(record | named("service"), revision, counts, standing, restarts, problem)
  friend bool operator==(const ServiceRow&, const ServiceRow&) = default;
};
struct ServiceRows {
  std::vector<ServiceRow> rows{};
  std::vector<ServiceVolumes> volumes{};  // If the request asks for them.
  std::vector<VolumeHome> unassigned{};   // With them: the first volumes that belong to no role.
  // With them: says for evacuated agents, by id, which volumes have yet to leave.
  std::map<std::string, std::string> leaving{};
  std::string next{};  // The next page begins with this service. Empty: none follows.
  CLUSTER_FIELDS(rows, volumes, unassigned, leaving, next)
  friend bool operator==(const ServiceRows&, const ServiceRows&) = default;
};

// An ingress tells the leader this about itself every few seconds.
struct IngressReport {
  std::string id{};    // Stays the same when it restarts.
  std::string name{};  // For people: "edge-1:80".
  std::vector<std::string> groups{};
  std::vector<std::uint16_t> ports{};  // For HTTP, HTTPS and metrics.
  std::string problem{};               // Says why it serves nothing.
  // Says why it does not open these ports of `expose.tcp`, which are in decimal.
  std::map<std::string, std::string> closed_ports{};
  bool is_silent = false;  // The leader sets it, with a `problem`, when the reports have stopped.
  CLUSTER_FIELDS(id, name, groups, ports, problem, closed_ports, is_silent)
  friend bool operator==(const IngressReport&, const IngressReport&) = default;
};

// Asks for the addresses of services. The response is InstanceRows.
struct GetInstances {
  std::string service{};   // Empty: all services and all jobs of kind `service`.
  std::string cursor{};    // Comes from the last response. The next is sent after a change ...
  Duration wait{};         // ... or after this time.
  bool addressed = false;  // Only instances with a `service_port`.
  bool exposed = false;    // Only routes with `targets` for people outside, and no rows.
  // With `addressed`: the response may have only what has changed since the cursor.
  bool changes = false;
  bool routes = false;  // Only for 1.1.0: its masters need this with `exposed`. Delete it.
  // With `changes`: only what this agent needs, as a DiscoveryUpdate (discovery_messages.hpp).
  std::string agent{};
  std::string known{};  // The digests of what the agent has.
  bool urgent = false;  // The response does not wait for a change.
  // With `routes`: the leader only notes this, and responds with an empty list.
  std::optional<IngressReport> ingress{};
  // Divides the list of all services by the hashes of their names, and asks for
  // one part. 0 parts: the whole list.
  std::uint32_t part = 0;
  std::uint32_t parts = 0;
  std::uint64_t term = 0;  // With `agent`: the term of its last DiscoveryUpdate.
  // Another master asks for all topics, as a DiscoveryUpdate. With a `wait`, it gets only a cursor.
  bool mirror = false;
  CLUSTER_FIELDS(service, cursor, wait, addressed, exposed, changes, routes, agent, known, urgent,
                 ingress, part, parts, term, mirror)
  friend bool operator==(const GetInstances&, const GetInstances&) = default;
};
struct InstancePort {
  std::string name{};
  std::uint16_t port = 0;  // Leads to the instance on its machine.
  std::string protocol = "tcp";
  std::uint16_t service_port = 0;  // At the address of the service; 0: it has none.
  bool is_exposed = false;         // People outside the cluster are led there; see `exposed`.
  std::uint16_t own_port = 0;      // Where an instance with a network of its own listens there.
  CLUSTER_FIELDS(name, port, protocol, service_port, is_exposed | named("exposed"), own_port)
  friend bool operator==(const InstancePort&, const InstancePort&) = default;
};
// A running instance. Clients should use only those that are ready.
struct InstanceRow {
  std::string service{};  // The service, or the name of the job.
  std::uint32_t version = 0;
  std::string job{};
  std::string task{};
  std::string agent{};
  std::string hostname{};
  std::string address{};  // Leads to its machine.
  std::vector<InstancePort> ports{};
  bool is_ready = false;
  std::optional<std::uint32_t> index{};  // Its number, if the service is ordered.

  // Only in the response to a request for `changes`.
  std::string group{};    // The instances of a group change together. Empty: its name is `service`.
  std::string network{};  // The word of its NetworkMode.
  bool is_near = false;   // Clients prefer instances that are near.
  std::string rack{};     // If they do: these attributes of its agent.
  std::string zone{};
  // Only these may connect, from these machines. Only the first row of each job has the machines.
  std::vector<std::string> allow_from{};
  std::vector<std::string> client_machines{};
  // Set in every response if the instance has an address of its own. Then `address` and `ports` are
  // the instance's own, and this is the address of its machine.
  std::string machine{};
  // Only for `changes`, from the job's network settings. There a service with the network mode
  // "cluster" and no running instance has one row without a `task`, so that its names exist.
  std::vector<ServiceAlias> aliases{};
  std::vector<PublishedPort> publish{};
  bool routes_unready = false;
  // Replaces the resolver's settings after a change of the job's network
  // (agentlib/network/dns/task_zone.hpp).
  std::string dns_scope{};
  std::string local_address{};   // The instance's own, if its agent `is_local_network`.
  bool obeys_firewalls = false;  // Its published ports are open only where the firewall allows it.
  CLUSTER_FIELDS(service, version, job, task, agent, hostname, address, ports,
                 is_ready | named("ready"), index, group, network, is_near | named("near"), rack,
                 zone, allow_from, client_machines, machine, aliases, publish, routes_unready,
                 dns_scope, local_address, obeys_firewalls)

  // Returns "kafka-0.kafka" for number 0 of the ordered service kafka; empty: it has no such name.
  std::string own_name() const {
    return index ? service + "-" + std::to_string(*index) + "." +
                       std::string(unqualified_name(service))
                 : std::string();
  }
  friend bool operator==(const InstanceRow&, const InstanceRow&) = default;
};
inline const std::string& group_of(const InstanceRow& row) {
  return row.group.empty() ? row.service : row.group;
}
struct RouteTarget {
  std::string address{};
  std::uint16_t port = 0;
  CLUSTER_FIELDS(address, port)
  friend bool operator==(const RouteTarget&, const RouteTarget&) = default;
};
struct ExposedService {
  std::string service{};
  ExposeSettings expose{};
  // The following are only in the response to a request for `routes`.
  std::uint32_t index = 0;  // The position among the service's routes.
  std::string owner{};
  std::string problem{};  // Its host, path or port has another owner, so it must not be served.
  std::vector<RouteTarget> targets{};  // The ready instances.
  bool is_fenced = false;  // Its project runs in another cluster, to which its hosts lead.
  // The hosts whose latest order of a certificate has failed, each with the prefix of its CA.
  std::map<std::string, std::string> failed_orders{};
  CLUSTER_FIELDS(service, expose, index, owner, problem, targets, is_fenced, failed_orders)
  friend bool operator==(const ExposedService&, const ExposedService&) = default;
};
struct InstanceRows {
  std::string cursor{};
  std::vector<InstanceRow> rows{};
  // If the request asks for exposed services: all of them, also those without instances.
  std::vector<ExposedService> exposed{};
  // True: `rows` are all instances of the groups in `changed`, and the others stay as they were.
  bool is_change = false;
  std::vector<std::string> changed{};
  // Only for `changes`. With `is_change`, these are the rows that have changed.
  std::vector<NetworkRow> network{};
  std::string cluster{};  // Only for `changes`: tells clusters on one machine apart.
  // Only for `routes`: those that have reported to this leader. The cursor does not cover them.
  std::vector<IngressReport> ingresses{};
  CLUSTER_FIELDS(cursor, rows, exposed, is_change, changed, network, cluster, ingresses)
  friend bool operator==(const InstanceRows&, const InstanceRows&) = default;
};

// Says why something does not run or does not progress. The response is Explanation.
struct GetExplanation {
  std::string name{};  // A task, a job or a service.
  CLUSTER_FIELDS(name)
  friend bool operator==(const GetExplanation&, const GetExplanation&) = default;
};
using cluster::Explanation;

// Says what a change would do, without doing it. The response is PlanAnswer.
struct PlanRequest {
  std::optional<DeployRequest> deploy{};  // Also for batches, which are submitted.
  std::vector<std::string> drain{};       // Agents, or all with an attribute: "rack=3".
  bool show_values = false;
  CLUSTER_FIELDS(deploy, drain, show_values)
  friend bool operator==(const PlanRequest&, const PlanRequest&) = default;
};
using cluster::PlannedStep;
using PlanAnswer = ChangePlan;

inline RequestDescriptor descriptor_of(const GetServices& request) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET services/{name}/scaling",
       .call = "scaling",
       .summary = "Describe the autoscaling of a service"},
      {.http = "GET services/{service}/wait",
       .call = "wait_deployment",
       .summary = "Wait for a deployment",
       .note = "`goal=version` waits for the `version` that a change has returned, and "
               "`goal=instances` "
               "until all instances are ready. A failed deployment has status 409.",
       .options = "goal version instances",
       .spread = "deployment",
       .required = "goal"},
      {.http = "GET services/{service}/watch",
       .call = "watch_deployment",
       .summary = "Follow a deployment",
       .note = "Sends each step. The last one has an `outcome` other than `open`.",
       .options = "goal version instances",
       .spread = "deployment",
       .required = "goal"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "see services"),
          .wait = request.wait,
          .routes = {"Services", routes}};
}

inline RequestDescriptor descriptor_of(const DeployRequest& request) {
  constexpr Duration image_lookup_max = std::chrono::seconds(6);
  const ServiceSettings& settings = request.settings;
  const std::string& name = request.job.name;
  const bool is_service = request.schedule.times.empty();
  return {.effect = changes_object(request.job.name, ProjectEffect::addition),
          .permission = for_object(Right::run),
          .format = settings.deployment.in_place ? 13U : 0U,
          .row = {RowTable::documents,
                  is_service ? document_of_service(name) : document_of_schedule(name)},
          .work_max = image_lookup_max};
}
inline void normalize_for_receipt(DeployRequest& request) {
  clear_admission_fields(request.job);
  request.job.id = {};
  request.images.clear();
  request.image_problem.clear();
  request.is_image_missing = false;
  request.image_volumes.clear();
}

inline RequestDescriptor descriptor_of(const ChangeServiceRequest& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST volumes/{volume}/grow",
                                            .call = "grow_volume",
                                            .summary = "Enlarge a volume",
                                            .options = "agent"},
                                           {.http = "POST volumes/{volume}/use",
                                            .call = "use_volume",
                                            .summary = "Choose between copies of a volume",
                                            .options = "agent empty instance"},
                                           {.http = "POST volumes/{volume}/move",
                                            .call = "move_volume",
                                            .summary = "Move an instance with its volumes",
                                            .options = "to"},
                                           {.http = "POST volumes/{volume}/cancel-move",
                                            .call = "cancel_volume_move",
                                            .summary = "Cancel a move"}};
  const auto kind =
      request.action == ServiceAction::remove || request.action == ServiceAction::forget_volume
          ? ProjectEffect::removal
          : ProjectEffect::update;
  return {.effect = changes_object(request.name, kind),
          .is_json = true,
          .permission = for_object(Right::run),
          .row = {RowTable::documents, document_of_service(request.name)},
          .fallback_row = {RowTable::jobs, request.name},
          .routes = {"Volumes", routes}};
}
inline void normalize_for_receipt(ChangeServiceRequest& request) {
  const VolumeHome home = request.volume;
  request.volume = {.instance = home.instance, .volume = home.volume, .agent = home.agent};
}

inline RequestDescriptor descriptor_of(const GetInstances& request) {
  static constexpr MethodRoute routes[] = {{.http = "GET routes",
                                            .call = "routes",
                                            .summary = "List ingress routes",
                                            .options = "service",
                                            .takes_project = true}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view),
          .wait = request.wait,
          .routes = {"Services", routes}};
}

// In a large cluster it takes some time to simulate a deployment.
inline constexpr Duration planning_max = std::chrono::seconds(30);

inline RequestDescriptor descriptor_of(const GetExplanation&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "see services"),
          .work_max = planning_max};
}

inline RequestDescriptor descriptor_of(const PlanRequest& request) {
  return {.effect = only_reads(),
          .permission = for_object(Right::run),
          .format = request.deploy ? descriptor_of(*request.deploy).format : 0U,
          .work_max = planning_max};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ServiceRequests =
    NamedTypes<Named<"getServices", GetServices>, Named<"deploy", DeployRequest>,
               Named<"changeService", ChangeServiceRequest>, Named<"getInstances", GetInstances>,
               Named<"explain", GetExplanation>, Named<"plan", PlanRequest>>;
using ServiceAnswers =
    NamedTypes<JsonAnswer<"services", ServiceRows>, JsonAnswer<"instances", InstanceRows>,
               JsonAnswer<"explanation", Explanation>, JsonAnswer<"planAnswer", PlanAnswer>,
               JsonAnswer<"deployed", Deployed>>;
template <In<ServiceRequests, ServiceAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::ServiceAction> {
  static constexpr std::array<std::string_view, 13> all{
      "scale",       "rollback",   "pause",      "resume",        "promote",
      "cancel",      "restart",    "remove",     "forget_volume", "move_volumes",
      "cancel_move", "use_volume", "grow_volume"};
};
