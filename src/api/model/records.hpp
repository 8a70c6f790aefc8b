// The rows of the cluster's state (src/master/state). Text and bytes are stored as the proposer
// wrote them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/agent_holder.hpp"
#include "api/model/agent_network.hpp"
#include "api/model/change_guards.hpp"
#include "api/model/event_record.hpp"
#include "api/model/job.hpp"
#include "api/model/job_tasks.hpp"
#include "api/model/lazily_allocated.hpp"
#include "api/model/memo.hpp"
#include "api/model/operation.hpp"
#include "api/model/reservations.hpp"
#include "api/model/task_key.hpp"
#include "base/bytes/secret_box.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/client/access_records.hpp"
#include "cluster/client/agent_parts.hpp"
#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct AgentRecord {
  enum class State : std::uint8_t {
    registered = 0,
    unreachable = 1,  // Silent for too long. Its tasks ended as lost; it may come back.
    // Removed permanently by an operator; an agent that registers with this id is refused.
    gone = 2
  };
  // The service state that operators requested, whether the agent is connected or not.
  enum class Service : std::uint8_t {
    active = 0,
    deactivated = 1,  // Gets no new tasks; running tasks continue.
    draining = 2,     // Gets no new tasks; running tasks are being killed.
    drained = 3       // Its last task has ended.
  };

  AgentId id;
  std::string hostname;
  Endpoint endpoint;  // The agent's admin address, which serves the logs of its tasks.
  Resources total;
  // Names the mechanism that limits tasks, "cgroup v1 (cpu, memory)", or why nothing does.
  std::string isolation;
  State state = State::registered;
  WallTime since{};
  Service service = Service::active;
  std::vector<Reservation> reservations;  // Ordered by their holders.
  std::vector<Volume> volumes;            // Ordered by their ids.
  std::optional<MaintenanceWindow> maintenance;
  std::map<std::string, std::string> attributes{};  // "rack" -> "a7". Since format 8.
  AgentHolder holder{};                             // Who has registered last. Since format 10.
  AgentNetwork network{};                           // Since format 10.
  std::map<std::string, std::string> labels{};      // Operators set these. Since format 10.
  WallTime drain_deadline{};  // While it drains, batches may run until then. Since format 11.
  Duration fence_after{};     // See `AgentOptions::fence_after`. Since format 12.
  WallTime drain_set_at{};    // When `drain_deadline` was set. Since format 12.

  CLUSTER_FIELDS(id, hostname, endpoint, total, isolation, state, since, service | added_later,
                 reservations, volumes, maintenance, attributes | added_later, holder | added_later,
                 network | added_later, labels | added_later, drain_deadline | added_later,
                 fence_after | added_later, drain_set_at)
  friend bool operator==(const AgentRecord&, const AgentRecord&) = default;
};
constexpr AgentRecord::State last_value(AgentRecord::State) { return AgentRecord::State::gone; }
constexpr AgentRecord::Service last_value(AgentRecord::Service) {
  return AgentRecord::Service::drained;
}

struct FrameworkRecord {
  enum class State : std::uint8_t {
    active = 0,
    removed = 1,
    disconnected = 2  // Away since `since`, for at most `failover_timeout`.
  };

  FrameworkId id;
  std::string name;
  std::string role = "*";
  // After being away for this long, the framework and its tasks are removed.
  Duration failover_timeout{};
  State state = State::active;
  WallTime since{};
  // Only the API of the framework reads this description of it. Since format 8.
  Bytes info{};

  CLUSTER_FIELDS(id, name, role, failover_timeout, state, since, info | added_later)
  friend bool operator==(const FrameworkRecord&, const FrameworkRecord&) = default;
};
constexpr FrameworkRecord::State last_value(FrameworkRecord::State) {
  return FrameworkRecord::State::disconnected;
}

// How important the jobs of a role may be at most.
struct ImportanceLimit {
  TaskClass task_class = TaskClass::standard;  // `standard`: any class.
  bool has_priority = false;                   // False: any priority.
  std::uint32_t priority = 0;

  CLUSTER_FIELDS(task_class, has_priority, priority)
  friend bool operator==(const ImportanceLimit&, const ImportanceLimit&) = default;
};

// The settings of a role that differ from the defaults.
struct RoleRecord {
  std::string name;
  Scalar weight = Scalar::whole(1);  // Determines its share relative to other roles.
  // `guarantee` is reserved for the role, and `limit` is the most that it may have. A resource that
  // is not listed has no limit; 0 is a limit.
  std::map<std::string, Scalar> guarantee;
  std::map<std::string, Scalar> limit;
  ImportanceLimit importance{};  // Also of the roles within it. Since format 9.

  CLUSTER_FIELDS(name, weight, guarantee, limit, importance | added_later)
  friend bool operator==(const RoleRecord&, const RoleRecord&) = default;
};

// Details that only few tasks have, or only few open ones.
struct TaskDetails {
  struct Step {
    TaskState state = TaskState::staging;
    WallTime at{};
    friend bool operator==(const Step&, const Step&) = default;
  };

  // Status changes up to the task's end, as far as the leader at that time knew them.
  std::vector<Step> steps;
  std::vector<Reservation> reserved;  // How much of its resources comes from which reservation.
  std::vector<VolumeId> volumes;      // The volumes that it uses.
  // See `TaskSettings::unreachable_max`. Since format 8.
  Duration unreachable_max{};
  std::uint32_t address = 0;          // On the task network; 0: it has none. Since format 10.
  LazilyAllocated<StopCause> stop{};  // Why it is being killed. Since format 10.

  friend bool operator==(const TaskDetails&, const TaskDetails&) = default;
};

// A task has two log entries: its launch and its end. Between them `status.state` is `staging`
// here; only the agent knows the actual state.
struct TaskRecord {
  TaskKey key;
  AgentId agent;
  std::string name;
  Shared<Resources> resources;
  std::optional<JobRef> job;
  // The encoded TaskSpec, as submitted by the framework; removed in the history. For the tasks of
  // jobs, masters must read it with `own_spec`.
  Bytes spec;
  TaskStatus status;
  bool acknowledged = false;    // The framework received the end.
  bool kill_requested = false;  // Stored in the log, so that a failover does not lose it.
  WallTime launched_at{};
  LazilyAllocated<TaskDetails> details;
  // If this is set, `spec` is that of a similar task, and this is the difference. It exists only in
  // the memory of a state with `RegistryLimits::shares_specs`.
  Bytes spec_patch{};

  Bytes own_spec() const;

  // It makes no difference how the specs are stored.
  friend bool operator==(const TaskRecord&, const TaskRecord&);
};

// The progress of one stage of a batch.
struct StageRecord {
  enum class Outcome : std::uint8_t {
    open = 0,  // Its tasks run, or may still begin.
    succeeded = 1,
    failed = 2,   // Also if it was interrupted; see `cause`.
    skipped = 3,  // It never began.
  };

  // Why a stage was interrupted or skipped. If there are several causes, the highest counts.
  enum class Cause : std::uint8_t {
    none = 0,        // Its own tasks or its condition have decided.
    failure = 1,     // Another stage has failed.
    time_limit = 2,  // The job's time was over.
    stop = 3,        // The job was told to stop.
    dependency = 4,  // A job of `after_jobs` has ended in another way.
  };

  // Why the latest run of a gang was aborted.
  enum class Abort : std::uint8_t {
    none = 0,
    failed = 1,
    fatal = 2,  // `retry_on` excludes this failure.
    lost = 3,
    interrupted = 4,  // A member was preempted, drained or not launched. This uses no attempt.
  };

  Outcome outcome = Outcome::open;
  WallTime began_at{};  // When its first task was launched.
  WallTime ended_at{};
  // These exist since format 10, and are cleared when the gang starts again.
  Abort abort = Abort::none;
  std::uint32_t abort_rank = 0;  // The end of this member is the cause.
  std::string abort_reason{};
  // It exists since format 12. Before that, a failure also failed the stages that had not begun.
  Cause cause = Cause::none;
  bool is_downloaded = false;  // A user has a copy of all its outputs. Since format 13.

  CLUSTER_FIELDS(outcome, began_at, ended_at, abort | added_later, abort_rank, abort_reason,
                 cause | added_later, is_downloaded | added_later)
  friend bool operator==(const StageRecord&, const StageRecord&) = default;
};
constexpr StageRecord::Outcome last_value(StageRecord::Outcome) {
  return StageRecord::Outcome::skipped;
}
constexpr StageRecord::Abort last_value(StageRecord::Abort) {
  return StageRecord::Abort::interrupted;
}
constexpr StageRecord::Cause last_value(StageRecord::Cause) {
  return StageRecord::Cause::dependency;
}

// True if the job is complete without this stage, because its condition was not met.
inline bool is_unneeded(const StageRecord& stage) {
  return stage.outcome == StageRecord::Outcome::skipped && stage.cause == StageRecord::Cause::none;
}

// A failed attempt of a batch. Its record and its log are kept as long as its job lists it.
struct FailedAttempt {
  TaskId task;
  AgentId agent;                   // It has the log.
  std::vector<AgentId> earlier{};  // See `StageOutput`.

  CLUSTER_FIELDS(task, agent, earlier)
  friend bool operator==(const FailedAttempt&, const FailedAttempt&) = default;
};

struct JobRecord {
  JobSpec spec;
  JobState state = JobState::active;
  std::string message;          // Why the job failed, if it did.
  std::vector<JobTasks> tasks;  // By stage.
  WallTime submitted_at{};
  WallTime ended_at{};
  // The log position of its last change; clients use it to wait for the next one.
  std::uint64_t revision = 0;
  // The following exist since format 9.
  // As many as in the spec. None: an earlier format began this job, or it is a service.
  std::vector<StageRecord> stages;
  // The jobs of `JobSettings::after_jobs` that have not ended. Until then no task is launched.
  std::vector<JobId> waits_for;
  WallTime retried_at{};  // The last time.
  // Attempts up to this one may have run before the masters were restored. Since format 10.
  std::uint32_t attempt_base = 0;
  // These two exist since format 12.
  std::vector<FailedAttempt> failures{};  // Oldest first; see master/state/apply_lifetimes.cpp.
  std::uint64_t ended_revision = 0;       // The log position of its end.
  bool is_held = false;  // No task is launched until it is resumed. Since format 12.
  // The batch was told to stop. It stays active until its clean-up has ended. Since format 12.
  bool is_stopped = false;
  // Its `after_jobs` were not met. Its state is `failed`, which all clients know. Since format 12.
  bool is_skipped = false;
  // A batch pins the digest with which each image has run first, by its name. Since format 13.
  std::map<std::string, std::string> images{};
  // It was submitted with format 13 or later. Earlier jobs keep the behaviour that they began with.
  bool has_safe_defaults = false;

  friend bool operator==(const JobRecord&, const JobRecord&) = default;
};

inline bool has_failed(const JobRecord& job) {
  return job.state == JobState::failed && !job.is_skipped;
}

// For its users, a batch is stopping while its clean-up runs. A skipped job is stored as failed.
inline JobState shown_state(const JobRecord& job) {
  if (job.is_skipped) return JobState::skipped;
  return job.is_stopped && job.state == JobState::active ? JobState::stopping : job.state;
}

inline std::string_view state_text(const JobRecord& job) { return to_string(shown_state(job)); }

inline std::uint32_t next_attempt(const JobRecord& job, const JobTask& task) {
  return std::max(job.attempt_base, task.attempt) + 1;
}

// True if the stage is a gang of a batch. Stored jobs may have larger gangs, which start in parts.
inline bool is_batch_gang(const JobRecord& job, std::size_t stage) {
  const StageSpec& spec = job.spec.stages[stage];
  return !job.stages.empty() && spec.settings.gang && spec.instances <= rules::instances_max;
}

// A value that operators have stored for tasks. Only the masters can decrypt it.
struct SecretRecord {
  std::string name;  // "web/db-password"
  SealedValue value;
  std::uint32_t size = 0;  // The plain value has this many bytes.
  WallTime set_at{};
  std::string set_by;          // As `who` in the audit trail.
  std::uint64_t revision = 0;  // Log position of the entry that set the value.

  CLUSTER_FIELDS(name, value, size, set_at, set_by, revision)
  friend bool operator==(const SecretRecord&, const SecretRecord&) = default;
};

// Data of a controller, such as that of services (src/master/controllers/services), which runs at
// the leading master. Only the controller understands the value, so it can change without a new
// format of the state.
struct DocumentRecord {
  std::string name;  // "service/web"
  Bytes value;
  std::uint64_t revision = 0;  // Log position of the entry that set the value.
  // All revisions from this one on have the same settings. 0: only `revision`. Since format 11.
  std::uint64_t settings_revision = 0;
  SharedMemo decoded{};  // Not stored: see api/model/document_kind.hpp.

  CLUSTER_FIELDS(name, value, revision, settings_revision | added_later)
  friend bool operator==(const DocumentRecord&, const DocumentRecord&) = default;
};

// A row of the audit trail.
struct AuditRecord {
  std::uint64_t position = 0;  // Log position of the entry.
  WallTime at{};
  std::string who;   // "cluster:client:alice", or an address if clients show no certificate.
  std::string what;  // "drain agent web-1"
  // These two exist since format 8.
  std::string from{};     // The address of whoever sent the request, if it is known.
  std::string refused{};  // Why it was refused; empty: it was done.
  std::optional<ChangeReceipt> receipt{};  // Since format 10.
  std::uint64_t last_evicted = 0;          // See `AuditEntry`. Since format 12.

  CLUSTER_FIELDS(position, at, who, what, from | added_later, refused, receipt | added_later,
                 last_evicted | added_later)
  friend bool operator==(const AuditRecord&, const AuditRecord&) = default;
};

}  // namespace cluster
