// Describes a batch, a service or a schedule for `Client` (cluster/client.hpp). A spec comes from a
// job file (docs/reference/jobfile.md), or is built in code:
//
//   JobSpec web{.name = "web",
//               .kind = JobKind::service,
//               .stages = {{.command = {.shell = "exec ./server"}, .instances = 3}}};
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/service_settings.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class JobKind : std::uint8_t { batch = 0, service = 1 };

// A group of tasks of one kind. With empty `commands` the stage runs `instances` copies of
// `command`. Otherwise it runs one task for each entry of `commands`
// and `command` only provides their common environment. Each task has CLUSTER_JOB,
// CLUSTER_STAGE, CLUSTER_TASK, CLUSTER_INDEX (from 0), CLUSTER_INSTANCES and CLUSTER_ATTEMPT (from
// 1) in its environment.
struct StageSpec {
  std::string name{};                // Default for the only stage: "main".
  std::vector<std::string> after{};  // Stages that must succeed first; batch only.
  Command command{};
  std::vector<Command> commands{};
  std::uint32_t instances = 1;  // With `commands`, an array or inputs, their number is the default.
  Resources resources{};        // For each task. Default: the project's, or 0.1 cpus and 32 MiB.
  // The job fails when one of its batch tasks has failed this many times. A task that is lost with
  // its agent runs again without counting, until it was lost as often, and at least 5 times.
  // Launches that fail because of the agent never count. Services have no limit.
  std::uint32_t attempts_max = 1;
  Duration kill_grace = std::chrono::seconds(5);
  TaskSettings settings{};  // For each task.
  // These amounts of `resources` were filled in for a user who requested none. While they are
  // unchanged, the project's default resources replace them. The masters do not store this.
  Resources assumed_resources{};

  CLUSTER_FIELDS(name, after, command, commands, instances, resources, attempts_max, kill_grace,
                 settings)
  friend bool operator==(const StageSpec& a, const StageSpec& b) {
    return a.name == b.name && a.after == b.after && a.command == b.command &&
           a.commands == b.commands && a.instances == b.instances && a.resources == b.resources &&
           a.attempts_max == b.attempts_max && a.kill_grace == b.kill_grace &&
           a.settings == b.settings;
  }
};

// The settings of a whole batch. Their names are also the keys in job files
// (docs/applications/batch.md).
struct JobSettings {
  // The job begins after these, by their ids or names: "load", "load:failed" or "load:ended".
  std::vector<std::string> after_jobs{};
  Duration job_time_max{};  // The job fails this long after it was submitted or retried.
  // The job fails if it has not ended by then: "2026-01-31T06:00:00Z", or "06:00" for the next
  // such time in `ScheduleSettings::time_zone`.
  std::string deadline{};
  // When the job has failed, the leading master calls this URL, or a task runs this shell command.
  std::string on_failure{};
  // Settings that only newer versions know.
  std::map<std::string, std::string> newer{};
  // The job is stopped when for this long none of its tasks has run, and no client has waited for
  // it, watched it or followed its logs. 0: never.
  Duration abandon_after{};
  // `newer` is missing on purpose: its entries stand beside the others.
  CLUSTER_FIELDS(after_jobs, job_time_max, deadline, on_failure, abandon_after)
  friend bool operator==(const JobSettings&, const JobSettings&) = default;
};

// Says which times get a run that have passed while no master led.
enum class MissedRuns : std::uint8_t {
  latest = 0,  // Only the latest one is run.
  skip = 1,
  all = 2,  // They are run one after the other.
};

// Decides about a run that is due while earlier ones still go on.
enum class RunOverlap : std::uint8_t {
  skip = 0,     // There is no run.
  wait = 1,     // The run begins when they have ended.
  replace = 2,  // They are stopped first.
  allow = 3,    // The run begins at once.
};

// The names of the fields are also the keys in job files (docs/applications/batch.md).
struct ScheduleSettings {
  // "0 2 * * *", "R/2026-01-01T02:00:00Z/P1D", "every 15m" or "after extract, load".
  std::string times{};
  std::string time_zone{};  // "Europe/Berlin". Empty: UTC.
  MissedRuns missed = MissedRuns::latest;
  RunOverlap overlap = RunOverlap::skip;
  CLUSTER_FIELDS(times | named("schedule"), time_zone, missed, overlap)
  friend bool operator==(const ScheduleSettings&, const ScheduleSettings&) = default;
};

struct JobFileOptions {
  std::map<std::string, std::string> parameters{};  // Values for those that the file declares.
  std::string file_name{};        // Errors and warnings begin with it. Default: the path, or "job".
  bool any_service_name = false;  // Accepts names of services that only `submit` takes.
  CLUSTER_FIELDS(parameters, file_name, any_service_name)
};

struct JobSpec {
  // Empty: each `submit` starts a new job, with an id such as "report-1f0c9a3b". Otherwise it is
  // unique among stored jobs, and submitting the same spec again yields the existing job.
  JobId id{};
  std::string name{};
  JobKind kind = JobKind::batch;
  std::vector<StageSpec> stages{};  // A service has exactly one.
  // The masters set these two if the job is a version of a service.
  std::string service{};
  std::uint32_t version = 0;
  JobSettings settings{};  // Batches only.

  // The client evaluates the following members. They are no part of a stored job.
  ServiceSettings service_settings{};  // For `deploy`.
  ScheduleSettings schedule{};         // For `ScheduleApi::set`.
  // Relative sources of `TaskSettings::uploads` begin here. Default: the working directory.
  std::string upload_directory{};
  // These name likely mistakes in a valid job file. Each begins with "FILE:LINE:COLUMN: ".
  std::vector<std::string> warnings{};
  // The project of the job and of all plain names in it. Default: that of the client.
  std::string project{};
  // In a project, only the stages with these names keep the network mode `host`. For the others it
  // means the project's network. A job file lists those for which it sets `host` explicitly.
  // The leader likewise gives confined stages a network of their own, unless they are listed.
  std::vector<std::string> host_network_stages{};

  // Parses a job file in TOML or JSON. Errors begin with "FILE:LINE:COLUMN: ".
  static Result<JobSpec> parse(std::string_view text, const JobFileOptions& options = {});
  // Reads and parses a job file. Its uploads are relative to its directory.
  static Result<JobSpec> read(const std::string& path, const JobFileOptions& options = {});

  // Returns the spec with all defaults filled in, or says what is wrong. `Client` does this itself.
  Result<JobSpec> normalized() const;
  Result<void> check() const;   // Like `normalized`, and also reads the uploads.
  std::string to_toml() const;  // Returns a job file without the values that are defaults.

  CLUSTER_FIELDS(id | may_be_empty, name, kind, stages, service, version, settings,
                 service_settings, schedule, upload_directory, warnings, project,
                 host_network_stages)
  friend bool operator==(const JobSpec&, const JobSpec&) = default;
};

enum class JobState : std::uint8_t {
  active = 0,    // Running or waiting to run.
  stopping = 1,  // An operator stopped it or it failed; its tasks are being killed.
  succeeded = 2,
  failed = 3,
  stopped = 4,
  skipped = 5,  // It never began, because its `after_jobs` were not met.
};

std::string_view to_string(JobState);
bool is_terminal(JobState);

template <>
struct Words<JobKind> {
  static constexpr std::array<std::string_view, 2> all{"batch", "service"};
};
template <>
struct Words<JobState> {
  static constexpr std::array<std::string_view, 6> all{"active", "stopping", "succeeded",
                                                       "failed", "stopped",  "skipped"};
};
template <>
struct Words<MissedRuns> {
  static constexpr std::array<std::string_view, 3> all{"latest", "skip", "all"};
};
template <>
struct Words<RunOverlap> {
  static constexpr std::array<std::string_view, 4> all{"skip", "wait", "replace", "allow"};
};

}  // namespace cluster
