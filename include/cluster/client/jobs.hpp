// The records of the calls of `Client` about jobs.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/job_counts.hpp"
#include "cluster/fields.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The part of `NetworkSettings` that can change while a batch runs.
struct JobNetwork {
  std::vector<std::string> segments{};
  std::vector<std::string> aliases{};
  std::map<std::string, std::string> links{};
  bool internal = false;  // This also closes its published ports.
  CLUSTER_FIELDS(segments, aliases, links, internal)
  friend bool operator==(const JobNetwork&, const JobNetwork&) = default;
};

// A job that a change has started or stopped. `JobApi::wait` takes it.
struct JobHandle {
  std::string id{};
  CLUSTER_FIELDS(id)
  friend bool operator==(const JobHandle&, const JobHandle&) = default;
};

enum class JobTaskState : std::uint8_t { waiting = 0, launched = 1, succeeded = 2, failed = 3 };

// One task of a stage, over all its attempts.
struct JobTaskInfo {
  JobTaskState state = JobTaskState::waiting;
  std::string task{};          // The id of the latest attempt. Arrays forget it after a success.
  std::uint32_t attempt = 0;   // 0 before the first launch.
  std::uint32_t failures = 0;  // Attempts that count towards `attempts_max`.
  std::uint32_t losses = 0;    // Attempts that ended because of their agent.
  std::optional<TaskExit> exit{};
  WallTime retired_at{};  // Set if a service no longer wants it, or a retry has left it out.
  Bytes result{};         // The task wrote this to the file CLUSTER_RESULT.
  std::string input{};    // Its CLUSTER_INPUT, if the stage is an array.
  CLUSTER_FIELDS(state, task, attempt, failures, losses, exit, retired_at, result, input)
};

enum class StageOutcome : std::uint8_t {
  open = 0,  // Its tasks run, or may still begin.
  succeeded = 1,
  failed = 2,   // Also if it was interrupted; see `cause`.
  skipped = 3,  // It never began.
};

// Why a stage was interrupted or skipped.
enum class StageCause : std::uint8_t {
  none = 0,        // Its own tasks or its condition have decided.
  failure = 1,     // Another stage has failed.
  time_limit = 2,  // The job's time was over.
  stop = 3,        // The job was told to stop.
  dependency = 4,  // A job of `after_jobs` has ended in another way.
};

struct StageInfo {
  std::string name{};
  StageOutcome outcome = StageOutcome::open;
  JobCount counts{};
  WallTime began_at{};
  WallTime ended_at{};
  // By index. Empty in lists, and for a stage of several tasks without `JobOptions::tasks`.
  std::vector<JobTaskInfo> tasks{};
  StageCause cause = StageCause::none;
  CLUSTER_FIELDS(name, outcome, counts, began_at, ended_at, tasks, cause)
};

// A task that has failed and has no attempt left.
struct JobFailure {
  std::string task{};
  std::uint32_t attempts = 0;
  std::optional<TaskExit> exit{};
  // One word, such as "memory_limit". Empty: the exit code says enough, or the masters no longer
  // have the task's history.
  std::string reason{};
  std::string message{};  // The reason as a sentence.
  TypedReason detail{};   // Restates both for programs.
  std::string input{};    // Its CLUSTER_INPUT, if the stage is an array.
  CLUSTER_FIELDS(task, attempts, exit, reason, message, detail, input)
};

struct JobInfo {
  std::string id{};
  std::string name{};
  JobKind kind = JobKind::batch;
  JobState state = JobState::active;
  std::string message{};  // Why it failed or was stopped.
  std::uint64_t revision = 0;
  std::string service{};  // Set if the job is a version of a service.
  std::uint32_t version = 0;
  std::string role{};        // "*" is the default role.
  std::string task_class{};  // As in job files. Empty: none is set.
  std::uint32_t priority = 0;
  WallTime submitted_at{};
  WallTime ended_at{};
  std::vector<std::string> waits_for{};  // The jobs of `after_jobs` that have not ended.
  JobCount counts{};
  std::vector<StageInfo> stages{};
  // Lists leave out this member and the following ones.
  std::optional<JobSpec> spec{};
  WallTime retried_at{};
  // Set once it has ended: 0 after a success, else the code of `cause` as in shells (128 + signal,
  // 127 for a missing program), else 1.
  std::optional<std::int32_t> exit_code{};
  std::optional<JobFailure> cause{};       // The task that decided an unsuccessful end.
  std::vector<JobFailure> failed_tasks{};  // The first 100, or all with `JobOptions::tasks`.
  std::string why_waiting{};  // Only a watch sets it, when tasks wait without progress.
  bool is_held = false;       // No task starts until it is resumed. Lists have this member too.
  CLUSTER_FIELDS(id, name, kind, state, message, revision, service, version, role, task_class,
                 priority, submitted_at, ended_at, waits_for, counts, stages, spec, retried_at,
                 exit_code, cause, failed_tasks, why_waiting, is_held)
};

struct JobSearch {
  std::vector<JobInfo> jobs{};  // The oldest first.
  std::uint64_t omitted = 0;    // This many others match, but exceed a limit.
  CLUSTER_FIELDS(jobs, omitted)
};

struct JobOptions {
  bool tasks = false;  // Returns every task. An array may have a million.
  CLUSTER_FIELDS(tasks)
};

struct StageOptions {
  // The name of a stage. `JobApi::retry` also takes several, separated by commas.
  std::string stage{};
  CLUSTER_FIELDS(stage)
};

struct RerunOptions {
  // The chosen tasks of these stages, which commas separate, run again even if they have succeeded.
  std::string stage{};
  std::vector<std::string> only{};       // Chooses these stages, and those of `stage`.
  std::vector<std::string> inputs{};     // Chooses the tasks with these inputs.
  std::vector<std::uint32_t> indexes{};  // Chooses the tasks with these indexes, from 0.
  // Replaces the job's spec, except for its id, name and `after_jobs`. It needs the same stages,
  // roles and numbers of tasks.
  std::optional<JobSpec> spec{};
  // Each replaces the uploads with the same path in the sandbox, or else is added to all stages.
  std::vector<Upload> uploads{};
  // Replaces these amounts in the named stages. Default: in those with a failed task, or else in
  // all that have not succeeded.
  Resources resources{};
  CLUSTER_FIELDS(stage, only, inputs, indexes, spec, uploads, resources)
};

// A skipped job that `JobApi::retry_followers` has dealt with.
struct FollowerRetry {
  std::string job{};      // The id.
  std::string problem{};  // Why it stays skipped. Empty: it waits or runs again.
  CLUSTER_FIELDS(job, problem)
};

// A successful task wrote this to the file CLUSTER_RESULT.
struct TaskResult {
  std::string stage{};
  std::uint32_t index = 0;
  std::string input{};  // Its CLUSTER_INPUT, if the stage is an array.
  Bytes result{};
  CLUSTER_FIELDS(stage, index, input, result)
};

struct ResultsOptions {
  std::string stage{};         // Default: all stages but those that handle failures.
  bool allow_missing = false;  // Reports missing results in `problem` instead of failing.
  CLUSTER_FIELDS(stage, allow_missing)
};

struct JobResults {
  std::string job{};        // The id.
  std::uint64_t tasks = 0;  // The number of tasks in the stages, also of those without a result.
  std::vector<TaskResult> results{};
  std::string problem{};  // Why results may be missing. Empty: they are complete.
  CLUSTER_FIELDS(job, tasks, results, problem)
};

// The downloaded outputs of one stage.
struct StageDownload {
  std::string stage{};
  std::string directory{};  // Empty: nothing was downloaded.
  std::string problem{};    // Why outputs are missing. Empty: they are complete.
  bool is_array = false;  // Its tasks have inputs, after which `by_input` names their directories.
  CLUSTER_FIELDS(stage, directory, problem, is_array)
};

struct OutputsOptions {
  std::string stage{};         // Default: all stages that have outputs.
  bool allow_missing = false;  // Reports missing outputs in `problem` instead of failing.
  bool by_input = false;  // Names the directories of an array's tasks by input instead of index.
  CLUSTER_FIELDS(stage, allow_missing, by_input)
};

// Returns "waiting", "running", "succeeded", "failed", "interrupted", "stopped" or "skipped".
std::string_view outcome_text(const StageInfo&);

// Returns "12 of 60 tasks succeeded, 8 launched, 40 waiting; 2 failures; 1 loss".
std::string progress_text(const JobInfo&);

template <>
struct Words<JobTaskState> {
  static constexpr std::array<std::string_view, 4> all{"waiting", "launched", "succeeded",
                                                       "failed"};
};
template <>
struct Words<StageCause> {
  static constexpr std::array<std::string_view, 5> all{"none", "failure", "time_limit", "stop",
                                                       "dependency"};
};
template <>
struct Words<StageOutcome> {
  static constexpr std::array<std::string_view, 4> all{"open", "succeeded", "failed", "skipped"};
};

}  // namespace cluster
