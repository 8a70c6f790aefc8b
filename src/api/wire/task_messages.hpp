// Requests of operators' tools about tasks and jobs, and about changes of any rows, on the admin
// lane of masters (admin_body.hpp).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/model/batch_changes.hpp"
#include "api/model/job.hpp"
#include "api/model/project_scope.hpp"
#include "api/model/records.hpp"
#include "api/model/service.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/task_span.hpp"
#include "api/wire/task_standing.hpp"
#include "cluster/client/job_search.hpp"
#include "cluster/fields.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

struct GetTasks {
  JobId job;          // Empty: the tasks of all jobs.
  bool ended = true;  // Also returns the latest `limit` ended tasks.
  std::uint32_t limit = 1000;
  CLUSTER_FIELDS(job | may_be_empty, ended, limit)
  friend bool operator==(const GetTasks&, const GetTasks&) = default;
};
struct GetJobs {
  friend bool operator==(const GetJobs&, const GetJobs&) = default;
};
// The response is FoundJobs.
struct SearchJobs {
  JobSearchOptions filter{};
  std::string project{};  // Empty: all projects.
  std::string first{};    // It is `next` of the page before.
  CLUSTER_FIELDS(filter, project, first)
  friend bool operator==(const SearchJobs&, const SearchJobs&) = default;
};
// The response is JobAnswer, sent once the job's revision exceeds `after`, or after `wait`.
struct GetJob {
  JobId job;
  std::uint64_t after = 0;
  Duration wait{};
  bool until_end = false;  // No other change ends the wait. Masters of 1.1.0 ignore it.
  CLUSTER_FIELDS(job, after, wait, until_end)
  friend bool operator==(const GetJob&, const GetJob&) = default;
};
struct SubmitJobRequest {
  JobSpec job;
  // As in `DeployRequest`. It is not encoded, because only the leader sets it for itself.
  std::string image_volumes{};
  CLUSTER_FIELDS(job)
  friend bool operator==(const SubmitJobRequest&, const SubmitJobRequest&) = default;
};
struct StopJobRequest {
  JobId job;
  CLUSTER_FIELDS(job)
  friend bool operator==(const StopJobRequest&, const StopJobRequest&) = default;
};
// Stops a job without its clean-up, or ends the clean-up of one that was stopped.
struct AbortJobRequest {
  JobId job;
  CLUSTER_FIELDS(job)
  friend bool operator==(const AbortJobRequest&, const AbortJobRequest&) = default;
};
// Runs what has not succeeded of an ended batch again, and `stage` with all that come after it.
struct RetryJobRequest {
  JobId job;
  std::string stage;
  CLUSTER_FIELDS(job, stage)
  friend bool operator==(const RetryJobRequest&, const RetryJobRequest&) = default;
};
// The command `RerunJob` describes the members.
struct RerunJobRequest {
  JobId job;
  std::string stage{};
  std::vector<ChosenTasks> chosen{};
  std::optional<JobSpec> spec{};
  CLUSTER_FIELDS(job, stage, chosen, spec)
  friend bool operator==(const RerunJobRequest&, const RerunJobRequest&) = default;
};
struct PaceJobRequest {
  PaceJob change;
  CLUSTER_FIELDS(change)
  friend bool operator==(const PaceJobRequest&, const PaceJobRequest&) = default;
};
struct NoteDownloadRequest {
  NoteDownload note;
  CLUSTER_FIELDS(note)
  friend bool operator==(const NoteDownloadRequest&, const NoteDownloadRequest&) = default;
};
struct SetJobNetwork {
  JobId job;
  std::string network;  // JSON: api/model/job_network.hpp
  CLUSTER_FIELDS(job, network)
  friend bool operator==(const SetJobNetwork&, const SetJobNetwork&) = default;
};
// If `framework` is empty, the task's id must be unique.
struct KillTaskRequest {
  FrameworkId framework;
  TaskId task;
  CLUSTER_FIELDS(framework | may_be_empty, task)
  friend bool operator==(const KillTaskRequest&, const KillTaskRequest&) = default;
};
// Everything about one task. The response is TaskAnswer.
struct GetTask {
  TaskKey task;  // Without a framework, the task's id must be unique.
  CLUSTER_FIELDS(task)
  friend bool operator==(const GetTask&, const GetTask&) = default;
};
// The response is ChangesAnswer: the rows that changed since `cursor`, sent once there are any, or
// after `wait`.
struct GetChanges {
  std::string cursor;  // Comes from the last answer. Empty: all rows.
  Duration wait{};
  std::uint32_t size_max = 1 << 20;  // An answer has more only if one row needs it.
  CLUSTER_FIELDS(cursor, wait, size_max)
  friend bool operator==(const GetChanges&, const GetChanges&) = default;
};

// A task, or an instance of a job that is not launched; then `agent` is empty, and `why` says what
// the instance waits for.
struct TaskRow {
  TaskKey key;
  std::string name;
  AgentId agent;
  std::string hostname;
  Endpoint agent_endpoint;
  Resources resources;
  TaskStatus status;
  std::optional<JobRef> job;
  std::string why;
  WallTime launched_at{};
  TaskStanding standing{};    // A framework's task has the role of the framework, and no class.
  std::uint32_t address = 0;  // On the task network; 0: none.
  TypedReason why_typed{};
  std::string input{};  // See `shown_input`.
  AgentId holder{};     // It has the log, if the job keeps files of this ended task.
  std::string holder_address{};
  bool is_agent_gone = false;
  CLUSTER_FIELDS(key, name, agent | may_be_empty, hostname, agent_endpoint, resources, status, job,
                 why, launched_at, standing, address, why_typed, input, holder | may_be_empty,
                 holder_address, is_agent_gone)
  friend bool operator==(const TaskRow&, const TaskRow&) = default;
};
// Says why the task waits, or what its status means.
TypedReason typed_reason_of(const TaskRow&);

struct TaskRows {
  std::vector<TaskRow> rows;
  CLUSTER_FIELDS(rows)
  friend bool operator==(const TaskRows&, const TaskRows&) = default;
};
struct JobAnswer {
  JobRecord job;
  CLUSTER_FIELDS(job)
  friend bool operator==(const JobAnswer&, const JobAnswer&) = default;
};
struct JobRows {
  std::vector<JobRecord> jobs;
  CLUSTER_FIELDS(jobs)
  friend bool operator==(const JobRows&, const JobRows&) = default;
};
struct FoundJobs {
  std::vector<JobRecord> jobs{};  // They are abridged as in `JobRows`, and ordered by id.
  std::uint64_t omitted = 0;
  std::string next{};  // The next page begins with this id. Empty: none follows.
  CLUSTER_FIELDS(jobs, omitted, next)
  friend bool operator==(const FoundJobs&, const FoundJobs&) = default;
};
struct TaskAnswer {
  TaskRow row;
  std::string role;
  Bytes spec;  // An encoded TaskSpec. Empty for tasks in the history.
  std::vector<TaskDetails::Step> steps;
  std::vector<TaskSpan> spans;  // Where the time of its launch went, by the beginning.
  CLUSTER_FIELDS(row, role, spec, steps, spans)
  friend bool operator==(const TaskAnswer&, const TaskAnswer&) = default;
};
struct ChangedRow {
  std::string table;  // "agents", "frameworks", "tasks", "jobs", "roles" ...
  std::string key;
  std::string row;  // JSON, as the tools print it. Empty: the row was removed.
  CLUSTER_FIELDS(table, key, row)
  friend bool operator==(const ChangedRow&, const ChangedRow&) = default;
};
struct ChangesAnswer {
  std::string cursor;  // For the next request.
  std::uint64_t position =
      0;  // After these changes, the client has the state at this log position.
  // True if the client must forget all rows first: it has none, or was away for too long.
  bool is_reset = false;
  // True if more rows follow before the state is that of `position`.
  bool is_partial = false;
  std::vector<ChangedRow> rows;
  CLUSTER_FIELDS(cursor, position, is_reset, is_partial, rows)
  friend bool operator==(const ChangesAnswer&, const ChangesAnswer&) = default;
};

inline RequestDescriptor descriptor_of(const GetTasks&) {
  return {.effect = only_reads(), .permission = for_some(Right::view, "list tasks")};
}

inline RequestDescriptor descriptor_of(const GetJobs&) {
  return {.effect = only_reads(), .permission = for_some(Right::view, "list jobs")};
}

inline RequestDescriptor descriptor_of(const SearchJobs&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list jobs"),
          .part_of = "call_method"};
}

inline RequestDescriptor descriptor_of(const GetJob& request) {
  static constexpr MethodRoute routes[] = {{.http = "GET jobs/{id}/wait",
                                            .call = "wait_job",
                                            .summary = "Wait for the end of a job",
                                            .note = "`state` and `exit_code` say how it has ended.",
                                            .spread = "job"}};
  return {.effect = only_reads(),
          .permission = for_object(Right::view),
          .wait = request.wait,
          .routes = {"Jobs", routes}};
}

inline RequestDescriptor descriptor_of(const SubmitJobRequest& request) {
  const bool needs_lookup =
      !request.job.stages.empty() && request.job.stages.front().settings.image_volumes;
  return {.effect = changes_object(request.job.id.value(), ProjectEffect::addition),
          .permission = for_object(Right::run),
          .row = {RowTable::jobs, request.job.id.value()},
          .work_max = std::chrono::seconds(needs_lookup ? 6 : 0)};
}
inline void normalize_for_receipt(SubmitJobRequest& request) {
  request.image_volumes.clear();
  clear_admission_fields(request.job);
  request.job.settings.deadline.clear();
}

inline RequestDescriptor descriptor_of(const StopJobRequest& request) {
  return {.effect = changes_object(request.job.value(), ProjectEffect::job_stop),
          .permission = for_object(Right::run),
          .row = {RowTable::jobs, request.job.value()},
          .fallback_row = {RowTable::documents, document_of_service(request.job.value())}};
}

inline RequestDescriptor descriptor_of(const AbortJobRequest& request) {
  static constexpr MethodRoute routes[] = {{.http = "POST jobs/{id}/abort",
                                            .call = "abort_job",
                                            .summary = "Stop a job without its clean-up"}};
  RequestDescriptor descriptor = descriptor_of(StopJobRequest{request.job});
  descriptor.routes = {"Jobs", routes};
  return descriptor;
}

inline RequestDescriptor descriptor_of(const KillTaskRequest&) {
  return {.effect = changes_despite_migration(), .permission = for_object(Right::kill)};
}

inline RequestDescriptor descriptor_of(const GetTask&) {
  return {.effect = only_reads(), .permission = for_some(Right::view)};
}

inline RequestDescriptor descriptor_of(const GetChanges& request) {
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "follow changes"),
          .wait = request.wait};
}

inline RequestDescriptor descriptor_of(const RetryJobRequest& request) {
  return {.effect = changes_object(request.job.value(), ProjectEffect::update),
          .permission = for_object(Right::run),
          .row = {RowTable::jobs, request.job.value()}};
}

inline RequestDescriptor descriptor_of(const RerunJobRequest& request) {
  return {.effect = changes_object(request.job.value(), ProjectEffect::update),
          .permission = for_object(Right::run),
          .row = {RowTable::jobs, request.job.value()},
          .part_of = "retry_job"};
}
inline void normalize_for_receipt(RerunJobRequest& request) {
  if (!request.spec) return;
  clear_admission_fields(*request.spec);
  request.spec->settings.deadline.clear();
}

// A migration waits for batches, so it must not keep a held one from being resumed.
inline RequestDescriptor descriptor_of(const PaceJobRequest& request) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST jobs/{name}/hold",
       .call = "hold_job",
       .summary = "Start no more tasks of a batch"},
      {.http = "POST jobs/{name}/resume", .call = "resume_job", .summary = "Resume a held batch"},
      {.http = "POST jobs/{name}/throttle",
       .call = "throttle_job",
       .summary = "Change how many tasks of a batch run at a time",
       .options = "stage"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run),
          .row = {RowTable::jobs, request.change.job.value()},
          .routes = {"Jobs", routes}};
}

// The outputs may be deleted afterwards, so the permission to read them is not enough.
inline RequestDescriptor descriptor_of(const NoteDownloadRequest&) {
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run),
          .format = 13,
          .no_route = "only a client that has written the files knows that it has them"};
}

inline RequestDescriptor descriptor_of(const SetJobNetwork&) {
  static constexpr MethodRoute routes[] = {{.http = "POST jobs/{id}/network",
                                            .call = "change_job_network",
                                            .summary = "Change the network of a running batch",
                                            .options = "segments aliases links internal",
                                            .spread = "network"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run),
          .routes = {"Jobs", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using TaskRequests =
    NamedTypes<Named<"getTasks", GetTasks>, Named<"getJobs", GetJobs>, Named<"getJob", GetJob>,
               Named<"submitJob", SubmitJobRequest>, Named<"stopJob", StopJobRequest>,
               Named<"killTask", KillTaskRequest>, Named<"getTask", GetTask>,
               Named<"getChanges", GetChanges>, Named<"retryJob", RetryJobRequest>,
               Named<"setJobNetwork", SetJobNetwork>, Named<"searchJobs", SearchJobs>,
               Named<"rerunJob", RerunJobRequest>, Named<"paceJob", PaceJobRequest>,
               Named<"abortJob", AbortJobRequest>, Named<"noteDownload", NoteDownloadRequest>>;
using TaskAnswers = NamedTypes<Named<"tasks", TaskRows>, Named<"job", JobAnswer>,
                               Named<"jobs", JobRows>, Named<"task", TaskAnswer>,
                               Named<"changes", ChangesAnswer>, Named<"foundJobs", FoundJobs>>;
template <In<TaskRequests, TaskAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
