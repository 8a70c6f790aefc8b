// The commands that change the cluster's state (src/master/state), and the events that report
// what an applied command changed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/model/batch_changes.hpp"
#include "api/model/receipt_record.hpp"
#include "api/model/records.hpp"
#include "base/type_list.hpp"
#include "cluster/allocator.hpp"
#include "cluster/fields.hpp"

namespace cluster {

// The following structs are commands; a log entry holds one of them. The proposing leader sets the
// times, because `apply` reads no clock.
struct RegisterAgent {
  AgentRecord agent;
  CLUSTER_FIELDS(agent)
};
// Marks the agent as unreachable; its open tasks end as lost.
struct LoseAgent {
  AgentId agent;
  std::string reason;
  WallTime at;
  CLUSTER_FIELDS(agent, reason, at)
};
// Adds a framework, or updates the name, role and timeout of a known one.
struct RegisterFramework {
  FrameworkRecord framework;
  CLUSTER_FIELDS(framework)
};
struct RemoveFramework {
  FrameworkId framework;
  WallTime at;
  CLUSTER_FIELDS(framework, at)
};
// Refused if the agent is not registered or the key already exists.
struct LaunchTask {
  TaskRecord task;
};
struct KillTask {
  TaskKey key;
  CLUSTER_FIELDS(key)
};
// `status.state` must be terminal. Only the first end counts.
struct EndTask {
  TaskKey key;
  TaskStatus status;
  std::vector<TaskDetails::Step> steps;  // Only the latest steps are kept.
};
// The framework received the end: the task moves to the history.
struct AcknowledgeTask {
  TaskKey key;
  CLUSTER_FIELDS(key)
};
struct SubmitJob {
  JobSpec job;
  WallTime at;
  CLUSTER_FIELDS(job, at)
};
struct StopJob {
  JobId job;
  std::string reason;
  WallTime at;
  bool skips_cleanup = false;  // Also ends a clean-up that runs. Before format 12, every stop does.
  CLUSTER_FIELDS(job, reason, at, skips_cleanup | added_later)
};
// The first command of a leader: once it is applied, so are all entries of earlier terms. The first
// one ever also fixes the id by which agents know the cluster. A log that is recreated from one
// member's data gets another id, but agents must be able to return to it, so the first id stays.
struct BeginTerm {
  std::uint64_t term = 0;
  NodeId leader;
  ClusterUid cluster;
  std::vector<EventFacts> events{};  // The election. Since format 10.
  CLUSTER_FIELDS(term, leader, cluster, events)
};
// Proposed by the leader when every master that stores the state reads this format. Later commands
// and rows may be unknown to older versions.
struct RaiseFormat {
  std::uint32_t format = 0;
  std::string by;  // The version that proposed the change.
  CLUSTER_FIELDS(format, by)
};

// Takes an agent out of service or back: `active`, `deactivated` or `draining`. Since format 11,
// `active` cancels a drain, and `draining` can be repeated with another deadline.
struct SetService {
  AgentId agent;
  AgentRecord::Service service = AgentRecord::Service::active;
  WallTime at;
  WallTime deadline{};  // See `AgentRecord::drain_deadline`. None: batches are killed at once.
  CLUSTER_FIELDS(agent, service, at, deadline)
};
// Removes an agent permanently: its open tasks end as lost, and its reservations and volumes are
// removed.
struct DeclareGone {
  AgentId agent;
  std::string reason;
  WallTime at;
  CLUSTER_FIELDS(agent, reason, at)
};
// Changes the labels of an agent. It exists since format 10.
struct LabelAgent {
  AgentId agent;
  AgentLabelChange change;
  CLUSTER_FIELDS(agent, change)
};
struct ScheduleMaintenance {
  AgentId agent;
  std::optional<MaintenanceWindow> window;  // Empty: cancels the maintenance.
  CLUSTER_FIELDS(agent, window)
};
// `RegisterFramework` brings it back.
struct DisconnectFramework {
  FrameworkId framework;
  WallTime at;
  CLUSTER_FIELDS(framework, at)
};
struct SetWeight {
  std::string role;
  Scalar weight;
  CLUSTER_FIELDS(role, weight | any_amount)
};
struct SetQuota {
  std::string role;
  std::map<std::string, Scalar> guarantee;
  std::map<std::string, Scalar> limit;
  ImportanceLimit importance{};  // Since format 9.
  CLUSTER_FIELDS(role, guarantee, limit, importance)
};
// Takes effect immediately: resources that are reserved or allocated to a volume are unavailable to
// others from now on.
struct StartOperation {
  OperationRecord operation;
  CLUSTER_FIELDS(operation)
};
// Ends a pending operation as its agent reported. A failed operation is undone.
struct EndOperation {
  OperationId operation;
  bool has_failed = false;
  std::string message;
  WallTime at;
  CLUSTER_FIELDS(operation, has_failed, message, at)
};
struct AcknowledgeOperation {
  OperationId operation;
  CLUSTER_FIELDS(operation)
};
// The following commands exist since format 8 of the state.

// Stores a secret, or replaces its value.
struct SetSecret {
  SecretRecord secret;
  // True: the same value, encrypted with another key. Refused if `secret.revision` is not that of
  // the stored value, because an operator has replaced it meanwhile.
  bool is_resealed = false;
  CLUSTER_FIELDS(secret, is_resealed)
};
struct RemoveSecret {
  std::string name;
  CLUSTER_FIELDS(name)
};
// Adds a grant, or replaces the one with the same id.
struct SetGrant {
  GrantRecord grant;
  CLUSTER_FIELDS(grant)
};
struct RemoveGrant {
  std::string grant;  // Its id.
  CLUSTER_FIELDS(grant)
};
struct AddToken {
  TokenRecord token;
  CLUSTER_FIELDS(token)
};
struct RemoveToken {
  std::string token;  // Its id.
  CLUSTER_FIELDS(token)
};
// Records a refused request in the audit trail. The position is that of the entry.
struct RecordRefusal {
  AuditRecord row;
  CLUSTER_FIELDS(row)
};

// Replaces a document, and submits jobs together with it. Refused as a whole if the stored document
// has another revision, or if a job is refused or exists already.
struct SetDocument {
  std::string name;
  Bytes value;
  std::uint64_t replaces = 0;  // The revision of the stored document. 0: there is none.
  std::vector<JobSpec> jobs;   // Their instances are not wanted until `SetInstances` says so.
  WallTime at;
  std::vector<EventFacts> events{};  // They describe this change. Since format 10.
  // The value only records progress, and has the same settings as before. Since format 11.
  bool is_progress = false;
  CLUSTER_FIELDS(name, value, replaces, jobs, at, events, is_progress)
};
struct RemoveDocument {
  std::string name;
  std::uint64_t replaces = 0;
  CLUSTER_FIELDS(name, replaces)
};
// Says which instances of an active job of kind `service` are wanted.
struct SetInstances {
  struct Range {
    std::uint32_t first = 0;
    std::uint32_t count = 1;
    bool is_wanted = true;  // Wanted instances beyond the last one are added.
    CLUSTER_FIELDS(first, count, is_wanted)
    friend bool operator==(const Range&, const Range&) = default;
  };
  JobId job;
  std::vector<Range> ranges;
  WallTime at;
  CLUSTER_FIELDS(job, ranges, at)
};

// The following commands exist since format 9 of the state.

// Runs the tasks of an ended batch again that have not succeeded.
struct RetryJob {
  JobId job;
  // Also all tasks of this stage, and of those that come after it. Empty: none of them.
  std::string stage;
  WallTime at;
  CLUSTER_FIELDS(job, stage, at)
};
// Fails an active batch, or one stage of it, because a time is over.
struct FailJob {
  JobId job;
  std::string stage;  // Empty: the whole job.
  std::string reason;
  WallTime at;
  CLUSTER_FIELDS(job, stage, reason, at)
};

// Opens lost tasks of jobs again that an unreachable agent reports, unless they were replaced. It
// precedes the agent's registration. Since format 10.
struct ResumeTasks {
  AgentId agent;
  std::vector<TaskId> tasks;
  WallTime at{};
  CLUSTER_FIELDS(agent, tasks, at)
};
// The event of a resumed task is `task_launched` with this message.
inline constexpr const char* launch_is_resumed = "resumed";

// Changes nothing. Inside `Audited`, it leaves a row with a receipt. Since format 10.
struct NoChange {};

// The following three commands exist since format 10.

// Stores events that change nothing else.
struct RecordEvents {
  std::vector<EventFacts> events{};
  CLUSTER_FIELDS(events)
};
// Does the same as `KillTask`, and stores the cause unless the task is being killed already.
struct StopTask {
  TaskKey key;
  StopCause cause{};
  CLUSTER_FIELDS(key, cause)
};
// Adds to a task that was lost with its agent how it had failed, as the agent has reported since.
struct ExplainLoss {
  TaskKey key;
  TaskStatus report;
  CLUSTER_FIELDS(key, report)
};

// The following two commands exist since format 11. Each task is applied or refused on its own.

// Does the same as a `LaunchTask` for each task.
struct LaunchTasks {
  std::vector<TaskRecord> tasks{};
};
// Acknowledges some tasks, and then ends others. The end of a job's task needs no acknowledgement,
// unless the task can be resumed: this command moves it to the history.
struct EndTasks {
  std::vector<TaskKey> acknowledged{};
  std::vector<EndTask> ends{};
};

// Makes `to` the holder of the outputs or failure logs of the tasks that `from` still holds.
// Refused if `to` is leaving too. Since format 12.
struct MoveJobFiles {
  AgentId from;
  AgentId to;
  std::vector<TaskId> tasks{};
  CLUSTER_FIELDS(from, to, tasks)
};

struct AnyCommand;
// A command that somebody requested. If it changes something, it is recorded in the audit trail.
struct Audited {
  std::string who;
  std::string what;
  WallTime at;
  // Must not be `Audited` itself, nor a command that only a leader issues.
  std::shared_ptr<const AnyCommand> command;
  std::string from{};  // See `AuditRecord::from`.
  std::optional<ChangeReceipt> receipt{};
  std::optional<ExpectedRevision> expected{};  // The command is refused at any other revision.
  // With these and without `what`, the audit trail gets no row. Since format 11.
  std::optional<ReceiptTerms> terms{};
};

// All commands, with their names in schema/registry.capnp. A new one is added at the end. This is a
// macro because `RegistryApply` declares a function for each of them, which no template can do.
#define CLUSTER_COMMANDS(F)                                                                    \
  F("registerAgent", RegisterAgent), F("loseAgent", LoseAgent),                                \
      F("registerFramework", RegisterFramework), F("removeFramework", RemoveFramework),        \
      F("launchTask", LaunchTask), F("killTask", KillTask), F("endTask", EndTask),             \
      F("acknowledgeTask", AcknowledgeTask), F("submitJob", SubmitJob), F("stopJob", StopJob), \
      F("beginTerm", BeginTerm), F("raiseFormat", RaiseFormat), F("setService", SetService),   \
      F("declareGone", DeclareGone), F("scheduleMaintenance", ScheduleMaintenance),            \
      F("disconnectFramework", DisconnectFramework), F("setWeight", SetWeight),                \
      F("setQuota", SetQuota), F("startOperation", StartOperation),                            \
      F("endOperation", EndOperation), F("acknowledgeOperation", AcknowledgeOperation),        \
      F("audited", Audited), F("setSecret", SetSecret), F("removeSecret", RemoveSecret),       \
      F("setGrant", SetGrant), F("removeGrant", RemoveGrant), F("addToken", AddToken),         \
      F("removeToken", RemoveToken), F("recordRefusal", RecordRefusal),                        \
      F("setDocument", SetDocument), F("removeDocument", RemoveDocument),                      \
      F("setInstances", SetInstances), F("retryJob", RetryJob), F("failJob", FailJob),         \
      F("resumeTasks", ResumeTasks), F("noChange", NoChange), F("recordEvents", RecordEvents), \
      F("stopTask", StopTask), F("explainLoss", ExplainLoss), F("labelAgent", LabelAgent),     \
      F("launchTasks", LaunchTasks), F("endTasks", EndTasks), F("rerunJob", RerunJob),         \
      F("paceJob", PaceJob), F("moveJobFiles", MoveJobFiles), F("reportImages", ReportImages), \
      F("noteDownload", NoteDownload)

#define CLUSTER_NAMED(name, Type) Named<name, Type>
using ClusterCommands = NamedTypes<CLUSTER_COMMANDS(CLUSTER_NAMED)>;
#undef CLUSTER_NAMED
using ClusterCommand = ClusterCommands::Variant;

struct AnyCommand {
  ClusterCommand command;
};

Audited audited(std::string who, std::string what, WallTime at, ClusterCommand command,
                std::string from = {});

// Reports a change made by an applied command, in the order of the changes; the leader acts on
// these events. An event names everything that it concerns: a task's event also names its agent,
// framework and job.
struct ClusterEvent {
  enum class Kind : std::uint8_t {
    agent_registered,
    agent_lost,  // The agent is unreachable or gone.
    framework_registered,
    framework_removed,
    task_launched,
    task_kill_requested,
    task_ended,
    task_acknowledged,
    job_submitted,
    job_changed,
    format_raised,
    agent_changed,  // Its service state, labels, reservations, volumes or maintenance changed.
    framework_disconnected,
    role_changed,
    operation_changed,
    secret_changed,     // It was set or removed.
    access_changed,     // A grant or a token was set or removed.
    audit_recorded,     // Only the audit trail or another history has changed.
    document_changed,   // It was set or removed.
    instances_changed,  // Other instances of a job are wanted than before.
    refused,  // The command did not fit the state and changed nothing; `message` says why.
  };
  Kind kind = Kind::refused;
  AgentId agent;
  FrameworkId framework;
  TaskKey task;
  JobId job;
  Shared<Resources> resources;  // Task events only: the resources that the task holds or held.
  Account account{};            // For launches and ends: on whose account.
  std::string message;
  // Names the role that has changed, or that of a job which was forgotten. Empty: the job has none.
  // The role of a task is in `account`.
  std::string role;
  OperationId operation;
  std::string secret;            // Its name.
  std::string document;          // Its name.
  bool is_acknowledged = false;  // For ends: the same entry moves the task to the history.

  friend bool operator==(const ClusterEvent&, const ClusterEvent&) = default;
};

}  // namespace cluster
