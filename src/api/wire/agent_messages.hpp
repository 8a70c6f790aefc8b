// The messages between a master and an agent, on the agent lane. The agent dials.
//
//   agent                                 master
//   RegisterAgentRequest  ------------->  commits the agent, compares its tasks
//                         <-------------  AgentRegistered
//                         <-------------  RunTask          (until the agent reports the task)
//   AgentUpdate           ------------->  not stored for a live task; committed when terminal
//                         <-------------  AgentUpdateAck   (the agent may forget the update)
//   AgentCondition        ------------->  whenever the agent's problems change
//   LoadReport            ------------->  whenever the usage of its tasks changes
//   AgentExecutorMessage  <------------>  between a framework and its executor
//                         <-------------  AgentPing
//   AgentPong             ------------->
//   LeaseRenewal          <------------>  only with fencing
//   AccessQuery        ------------->  whether somebody may do something with a task
//                         <-------------  AccessVerdict
//                         <-------------  RemoveAgentVolume  (until the agent has removed it)
//   VolumeRemoval      ------------->
//
// A master that does not lead becomes the agent's home, or answers with AgentRedirect and closes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/agent_network.hpp"
#include "api/model/image_allowance.hpp"
#include "api/model/reservations.hpp"
#include "api/wire/agent_problem.hpp"
#include "api/wire/disk_messages.hpp"
#include "api/wire/job_files_messages.hpp"
#include "api/wire/load_report.hpp"
#include "api/wire/task_span.hpp"
#include "base/compiled_variant.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/client/certificate_expiry.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// The latest status of one of the agent's tasks. Its sequence number shows the master what it has
// missed.
struct AgentTask {
  FrameworkId framework;
  TaskStatus status;
  friend bool operator==(const AgentTask&, const AgentTask&) = default;
};

struct RegisterAgentRequest {
  AgentId agent;       // Created with the agent's directory and stored in it.
  ClusterUid cluster;  // 0 before the first registration.
  std::string hostname;
  Endpoint endpoint;  // The endpoint of its admin lane.
  Resources total;
  std::string isolation;
  std::vector<AgentTask> tasks;  // Every task in its checkpoint.
  std::vector<AgentProblem> problems{};
  // Supported features, and missing ones with the reason.
  std::vector<AgentFeature> features{};
  std::map<std::string, std::string> attributes{};  // "rack" -> "a7"
  // The parts of `total` that the agent itself reserves, each for one role (static reservations).
  std::vector<Reservation> reserved{};
  std::string volumes{};  // A `VolumeReport` as JSON. Empty: the agent sends none.
  std::string boot{};     // This and the next field are those of `AgentHolder`.
  std::string directory{};
  // A master has named this leader, and the agent could not connect to it.
  std::optional<Endpoint> unreached_leader{};
  std::string version{};  // That of its program. Empty: unknown.
  std::optional<CertificateExpiry> certificate{};
  AgentNetwork network{};
  Duration fence_after{};     // Set only if all tasks that write to volumes obey its lease.
  WallTime clock{};           // The agent's wall clock when it sent this.
  bool accepts_home = false;  // False only before release 1.1.0. Leaders refuse such an agent.
  // This connection was open during the agent's previous session, which this one continues.
  bool is_moving = false;
  friend bool operator==(const RegisterAgentRequest&, const RegisterAgentRequest&) = default;
};

struct AgentRegistered {
  ClusterUid cluster;
  std::uint64_t term = 0;
  Duration ping_interval{};        // If the master is silent for several intervals, it is gone.
  bool is_master_too_old = false;  // The master is older than 1.1.0, so the agent leaves it.
  friend bool operator==(const AgentRegistered&, const AgentRegistered&) = default;
};

struct AgentRefused {
  Error error;
  friend bool operator==(const AgentRefused&, const AgentRefused&) = default;
};

struct AgentRedirect {
  std::optional<Endpoint> leader;  // None: no leader is known at present.
  friend bool operator==(const AgentRedirect&, const AgentRedirect&) = default;
};

// The plain value of a secret. Never write it to a disk or a log.
struct TaskSecret {
  std::string name;
  Bytes value;
  friend bool operator==(const TaskSecret&, const TaskSecret&) = default;
};

// Repeated after each registration until the agent reports the task. A task that uses secrets is
// always repeated, because a restarted agent has lost their values.
struct RunTask {
  FrameworkId framework;
  TaskId task;
  Bytes spec;                         // An encoded TaskSpec.
  std::vector<TaskSecret> secrets{};  // One for each name in TaskSettings::secrets.
  friend bool operator==(const RunTask&, const RunTask&) = default;
};

// Kills a running task. An unknown task is reported as killed immediately.
struct KillAgentTask {
  FrameworkId framework;
  TaskId task;
  // Set: the task has to make room for others, and ends as `failed` with the reason "evicted" and
  // this message.
  std::string evicted{};
  friend bool operator==(const KillAgentTask&, const KillAgentTask&) = default;
};

struct AgentUpdate {
  FrameworkId framework;
  TaskStatus status;
  std::vector<TaskSpan> spans{};  // Stages of the launch that have ended since the last update.
  friend bool operator==(const AgentUpdate&, const AgentUpdate&) = default;
};

struct AgentUpdateAck {
  FrameworkId framework;
  TaskId task;
  std::uint64_t sequence = 0;  // Acknowledges this update and all before it.
  friend bool operator==(const AgentUpdateAck&, const AgentUpdateAck&) = default;
};

// All current problems of the agent. Sent when they change, also when the last one has ended.
struct AgentCondition {
  std::vector<AgentProblem> problems;
  std::string volumes{};  // As in the registration. Also sent when this changes.
  std::optional<CertificateExpiry> certificate{};  // The same.
  friend bool operator==(const AgentCondition&, const AgentCondition&) = default;
};

// Carries bytes between a framework and its executor on this agent, in both directions.
struct AgentExecutorMessage {
  FrameworkId framework;
  TaskId executor;
  Bytes data;
  friend bool operator==(const AgentExecutorMessage&, const AgentExecutorMessage&) = default;
};

// The agent asks before it serves somebody who is not a master. `id` matches the verdict.
struct AccessQuery {
  std::uint64_t id = 0;
  Right right = Right::view;
  Caller caller;
  FrameworkId framework;  // Empty: it concerns the whole agent.
  TaskId task;
  // The caller is an agent that copies what `task` has left for this task of a later stage.
  TaskId reader{};
  std::string volume{};  // The caller is an agent that copies this volume, which moves to it.
  // It concerns stored data of this job, which the masters may have forgotten. Without a role, they
  // look up the task or else the job.
  std::string job{};
  std::string role{};
  bool is_filter = false;  // The caller has not named this object, so a refusal is not audited.
  // The caller wants to see or manage this volume, which has `role`, or to see any (`any_job`).
  std::string stored_volume{};
  bool enters_task = false;  // The request reads files with the privileges of the task.
  // If set, the agent has admitted this change, and only reports it for the audit trail.
  std::string change{};
  bool is_reported = false;  // Such a report covers this request, so only a refusal is audited.
  bool only_reads = false;   // The request leaves `stored_volume` as it is.
  bool wants_image_allowance = false;  // Only with the right `run`, and without a task.
  friend bool operator==(const AccessQuery&, const AccessQuery&) = default;
};
inline constexpr const char* any_job = "*";  // Asks whether the caller has the right for anything.
struct AccessVerdict {
  std::uint64_t id = 0;
  bool is_enforced = false;  // False: no grant is stored, so the owner needs no verdict.
  std::string refusal;       // Names the missing right; empty: it is allowed.
  std::vector<NodeId> removed_members{};  // Only without an id: former masters, sorted.
  std::vector<Endpoint> masters{};        // Only without an id: the current ones.
  ImageAllowance image_allowance{};       // Only on request.
  friend bool operator==(const AccessVerdict&, const AccessVerdict&) = default;
};

// Deletes a persistent volume with its data. A volume that the agent does not have counts as
// removed.
struct RemoveAgentVolume {
  std::string volume;
  friend bool operator==(const RemoveAgentVolume&, const RemoveAgentVolume&) = default;
};
struct VolumeRemoval {
  std::string volume;
  std::string problem;  // Why it is still there; empty: it is gone.
  friend bool operator==(const VolumeRemoval&, const VolumeRemoval&) = default;
};

// The agent opens a session on this master's relay lane and shows the ticket there
// (api/admin/relay/messages.hpp).
struct OpenRelay {
  std::uint64_t ticket = 0;
  friend bool operator==(const OpenRelay&, const OpenRelay&) = default;
};
// Only for 1.1.0: its masters relay only to agents with these features. Delete both.
inline constexpr const char* feature_relay = "relay";
inline constexpr const char* feature_anonymous = "anonymous_clients";

// An agent with fencing sends this. The leader returns it once a quorum has confirmed that it still
// leads, which grants a lease from that time on (api/model/fencing.hpp).
struct LeaseRenewal {
  Duration asked_at{};  // By the agent's monotonic clock.
  CLUSTER_FIELDS(asked_at)
  friend bool operator==(const LeaseRenewal&, const LeaseRenewal&) = default;
};

// The leader sends the token of a job's task before RunTask, after each registration, and when it
// is due. Only agents that support the need "identity" know it.
struct TaskToken {
  TaskId task;
  std::string token;
  friend bool operator==(const TaskToken&, const TaskToken&) = default;
};

struct AgentPing {
  friend bool operator==(const AgentPing&, const AgentPing&) = default;
};
struct AgentPong {
  WallTime clock{};  // See `RegisterAgentRequest`.
  CLUSTER_FIELDS(clock)
  friend bool operator==(const AgentPong&, const AgentPong&) = default;
};

struct AgentMessageTypes
    : TypeList<RegisterAgentRequest, AgentRegistered, AgentRefused, AgentRedirect, RunTask,
               KillAgentTask, AgentUpdate, AgentUpdateAck, AgentPing, AgentPong, AgentCondition,
               AgentExecutorMessage, AccessQuery, AccessVerdict, RemoveAgentVolume, VolumeRemoval,
               OpenRelay, DiskWatchList, DiskReport, DiskVerdict, TaskToken, LoadReport,
               LeaseRenewal, JobFilesQuery, JobFilesRelease> {
  static VariantKinds kinds();
};
using AgentMessage = CompiledVariant<AgentMessageTypes>;

Bytes encode(const AgentMessage&);
Result<AgentMessage> decode_agent_message(ByteView);

}  // namespace cluster::wire
