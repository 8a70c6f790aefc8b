// Requests of operators' tools about agents, frameworks and roles, on the admin lane of masters
// (admin_body.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "api/model/booking.hpp"
#include "api/model/records.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/agent_problem.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/client/certificate_expiry.hpp"
#include "cluster/client/roles.hpp"
#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

struct GetAgents {
  friend bool operator==(const GetAgents&, const GetAgents&) = default;
};
struct GetFrameworks {
  friend bool operator==(const GetFrameworks&, const GetFrameworks&) = default;
};
struct GetRoles {
  friend bool operator==(const GetRoles&, const GetRoles&) = default;
};
// The response is Done, once the change is made.
struct ChangeAgentRequest {
  struct Gone {  // It is refused while the agent has volumes that work needs.
    friend bool operator==(const Gone&, const Gone&) = default;
  };
  struct GoneWithVolumes {  // Those volumes are given up.
    friend bool operator==(const GoneWithVolumes&, const GoneWithVolumes&) = default;
  };
  using Window = std::optional<MaintenanceWindow>;  // None: removes the maintenance window.

  AgentId agent;
  std::variant<AgentRecord::Service, Gone, Window, AgentLabelChange, GoneWithVolumes> to;
  std::uint32_t drain_seconds = 0;  // For a drain: tasks of batches may run for this long.
  CLUSTER_FIELDS(agent, to, drain_seconds)
  friend bool operator==(const ChangeAgentRequest&, const ChangeAgentRequest&) = default;
};
inline constexpr std::uint32_t drain_seconds_max = 365 * 24 * 3600;
// An invalid deadline gives an invalid number.
inline std::uint32_t drain_seconds_of(Duration deadline) {
  if (deadline < Duration() || deadline > std::chrono::seconds(drain_seconds_max))
    return drain_seconds_max + 1;
  return static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::seconds>(deadline).count());
}
inline std::string problem_of_drain_seconds(std::uint32_t seconds) {
  return seconds <= drain_seconds_max ? "" : "the deadline of a drain is between 0 and 365 days";
}
struct SetWeightRequest {
  std::string role;
  Scalar weight;
  CLUSTER_FIELDS(role, weight | any_amount)
  friend bool operator==(const SetWeightRequest&, const SetWeightRequest&) = default;
};
// Sets what a role is guaranteed, and the most that it may have. The response is Done.
struct SetQuotaRequest {
  std::string role;
  std::map<std::string, Scalar> guarantee;
  std::map<std::string, Scalar> limit;  // 0 is a limit; a resource that is missing has none.
  // These two stay as they are, whatever is said above.
  bool keeps_guarantee = false;
  bool keeps_limit = false;
  bool is_forced = false;  // Also guarantees more than the registered agents have.
  ImportanceLimit importance{};
  bool sets_class = false;  // False: the limit for the class stays as it is.
  bool sets_priority = false;
  bool keeps_others = false;  // The amounts change the present ones; see `changed_amounts`.
  CLUSTER_FIELDS(role, guarantee, limit, keeps_guarantee, keeps_limit, is_forced, importance,
                 sets_class, sets_priority, keeps_others)
  friend bool operator==(const SetQuotaRequest&, const SetQuotaRequest&) = default;
};
// Performs an operation on an agent's reservations or volumes. The response is Done.
struct ChangeReservationRequest {
  AgentId agent;
  OperationRecord::Kind kind = OperationRecord::Kind::reserve;
  Reservation reservation;  // See `OperationRecord`.
  Volume volume;
  // Not 0: it fails with `conflict` unless the volume's project still has this revision.
  std::uint64_t project_revision = 0;
  CLUSTER_FIELDS(agent, kind, reservation, volume, project_revision)
  friend bool operator==(const ChangeReservationRequest&,
                         const ChangeReservationRequest&) = default;
};
// Kills the framework's tasks and refuses its scheduler from now on.
struct RemoveFrameworkRequest {
  FrameworkId framework;
  CLUSTER_FIELDS(framework)
  friend bool operator==(const RemoveFrameworkRequest&, const RemoveFrameworkRequest&) = default;
};

// Asks for the agents that roles have reserved for themselves. The response is BookingRows. These
// three messages are encoded as JSON.
struct GetBookings {
  std::string role{};  // Only those of this role and of those within it. Empty: all.
  CLUSTER_FIELDS(role)
  friend bool operator==(const GetBookings&, const GetBookings&) = default;
};
// The response is Done.
struct ChangeBookingRequest {
  // The master chooses the agents, and a name if there is none. `from` may be 0: now.
  BookingRecord booking{};
  bool is_removal = false;    // Removes the booking with this name.
  bool wants_record = false;  // Asks for BookingRows with the new booking instead of Done.
  CLUSTER_FIELDS(booking, is_removal, wants_record)
  friend bool operator==(const ChangeBookingRequest&, const ChangeBookingRequest&) = default;
};
struct BookingRows {
  std::vector<BookingRecord> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const BookingRows&, const BookingRows&) = default;
};

struct AgentRow {
  AgentRecord record;
  bool connected = false;
  Resources used;
  std::uint32_t tasks = 0;
  // Why it gets no tasks, or fewer than others: reported by the agent, or observed by the leader.
  std::vector<AgentProblem> problems{};
  // Supported features, and missing ones with the reason. Empty for agents that know no settings.
  std::vector<AgentFeature> features{};
  std::string version{};
  std::optional<CertificateExpiry> certificate{};
  ResourceUtilization utilization{};
  Duration fence_wait{};                  // See `agent_fence` in api/model/fencing.hpp.
  std::int64_t clock_offset_seconds = 0;  // See `AgentInfo`.
  CLUSTER_FIELDS(record, connected, used, tasks, problems, features, version, certificate,
                 utilization, fence_wait, clock_offset_seconds)
  friend bool operator==(const AgentRow&, const AgentRow&) = default;
};
struct AgentRows {
  std::vector<AgentRow> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const AgentRows&, const AgentRows&) = default;
};
struct FrameworkRow {
  FrameworkRecord record;
  bool connected = false;
  std::uint32_t tasks = 0;
  Resources used;
  CLUSTER_FIELDS(record, connected, tasks, used)
  friend bool operator==(const FrameworkRow&, const FrameworkRow&) = default;
};
struct FrameworkRows {
  std::vector<FrameworkRow> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const FrameworkRows&, const FrameworkRows&) = default;
};
// A role that has its own weight or quota, a framework or tasks.
struct RoleRow {
  RoleRecord record;
  std::uint32_t frameworks = 0;
  // These three include the roles within it.
  std::uint32_t tasks = 0;
  Resources used;
  // The largest part that it uses of any resource of the registered agents, 0 to 1. Negative: not
  // known.
  double share = 0;
  std::optional<StoredData> stored{};
  CLUSTER_FIELDS(record, frameworks, tasks, used, share, stored)
  friend bool operator==(const RoleRow&, const RoleRow&) = default;
};
struct RoleRows {
  std::vector<RoleRow> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const RoleRows&, const RoleRows&) = default;
};

inline RequestDescriptor descriptor_of(const GetAgents&) {
  return {.effect = only_reads(), .permission = for_some(Right::view, "list agents")};
}

inline RequestDescriptor descriptor_of(const GetFrameworks&) {
  return {.effect = only_reads(), .permission = for_some(Right::view, "list frameworks")};
}

inline RequestDescriptor descriptor_of(const GetRoles&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET roles/{role}", .call = "role", .summary = "Describe a role"}};
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "list roles"),
          .routes = {"Roles and frameworks", routes}};
}

inline RequestDescriptor descriptor_of(const ChangeAgentRequest& request) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST agents/{agent}/drain-within",
       .call = "drain_agent_within",
       .summary = "Drain an agent, and let batches finish until a deadline"},
      {.http = "POST agents/{agent}/labels",
       .call = "label_agent",
       .summary = "Set or remove labels of an agent",
       .options = "labels remove",
       .spread = "change"},
      {.http = "POST agents/{agent}/maintenance",
       .call = "schedule_maintenance",
       .summary = "Set a maintenance window",
       .options = "begins ends",
       .spread = "window",
       .required = "begins ends"},
      {.http = "POST machines/{machine}/replace",
       .call = "replace_machine",
       .summary = "Replace a lost machine",
       .note = "Responds when its services are ready. It also needs `view`.",
       .options = "dry_run allow_empty ready_timeout to not_before allow_older allow_empty_for "
                  "replicas copy_from"},
      {.http = "POST agents/{agent}/cancel-maintenance",
       .call = "cancel_maintenance",
       .summary = "Remove a maintenance window"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::agents),
          .row = {RowTable::agents, request.agent.value()},
          .routes = {"Agents", routes}};
}
inline void normalize_for_receipt(ChangeAgentRequest& request) {
  auto* window = std::get_if<ChangeAgentRequest::Window>(&request.to);
  if (window != nullptr && *window)
    **window = {.ends = WallTime((*window)->ends - (*window)->begins)};
}

inline RequestDescriptor descriptor_of(const SetWeightRequest& request) {
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::agents),
          .row = {RowTable::roles, request.role}};
}

inline RequestDescriptor descriptor_of(const SetQuotaRequest& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST roles/{role}/remove-quota",
                                            .call = "remove_quota",
                                            .summary = "Remove the quota of a role"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::agents),
          .row = {RowTable::roles, request.role},
          .routes = {"Roles and frameworks", routes}};
}
// A client sets it only once the masters know it, which may be between two attempts.
inline void normalize_for_receipt(SetQuotaRequest& request) { request.keeps_others = false; }

inline RequestDescriptor descriptor_of(const RemoveFrameworkRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST frameworks/{framework}/remove",
                                            .call = "remove_framework",
                                            .summary = "Remove a framework"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::framework),
          .routes = {"Roles and frameworks", routes}};
}

inline RequestDescriptor descriptor_of(const ChangeReservationRequest& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST agents/{agent}/reserve",
                                            .call = "reserve_resources",
                                            .summary = "Reserve a part of an agent",
                                            .options = "holders resources",
                                            .spread = "reservation",
                                            .required = "holders resources"},
                                           {.http = "POST agents/{agent}/unreserve",
                                            .call = "unreserve_resources",
                                            .summary = "Release a part of an agent",
                                            .options = "holders resources",
                                            .spread = "reservation",
                                            .required = "holders resources"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::agents),
          .row = {RowTable::agents, request.agent.value()},
          .routes = {"Agents", routes}};
}

inline RequestDescriptor descriptor_of(const GetBookings&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list reservations")};
}

inline RequestDescriptor descriptor_of(const ChangeBookingRequest&) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST reservations",
       .call = "reserve_agents",
       .summary = "Reserve whole agents",
       .options = "role count resources attributes begins ends name",
       .spread = "spec",
       .required = "role"},
      {.http = "POST reservations/{name}/remove",
       .call = "remove_reservation",
       .summary = "Remove a reservation"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_object(Right::agents),
          .routes = {"Roles and frameworks", routes}};
}
inline void normalize_for_receipt(ChangeBookingRequest& request) {
  request.booking.from = request.booking.until = {};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ResourceRequests =
    NamedTypes<Named<"getAgents", GetAgents>, Named<"getFrameworks", GetFrameworks>,
               Named<"getRoles", GetRoles>, Named<"changeAgent", ChangeAgentRequest>,
               Named<"setWeight", SetWeightRequest>, Named<"setQuota", SetQuotaRequest>,
               Named<"removeFramework", RemoveFrameworkRequest>,
               Named<"changeReservation", ChangeReservationRequest>,
               Named<"getBookings", GetBookings>, Named<"changeBooking", ChangeBookingRequest>>;
using ResourceAnswers = NamedTypes<Named<"agents", AgentRows>, Named<"frameworks", FrameworkRows>,
                                   Named<"roles", RoleRows>, JsonAnswer<"bookings", BookingRows>>;
template <In<ResourceRequests, ResourceAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
