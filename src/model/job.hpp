// A job is work that outlives its submitter. A service is kept running; a batch runs to its end,
// stage by stage. The spec and the progress are part of the replicated state, so the scheduler of
// any new leader continues the job.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/task.hpp"
#include "model/job_settings.hpp"

namespace cluster {

enum class JobKind : std::uint8_t { batch = 0, service = 1 };

// A group of tasks of one kind. With empty `commands` the stage runs `instances` copies of
// `command`. Otherwise it runs one task for each entry of `commands` (`instances` must equal their
// number), and `command` only provides their common environment. Each task has CLUSTER_JOB,
// CLUSTER_STAGE, CLUSTER_TASK, CLUSTER_INDEX (from 0), CLUSTER_INSTANCES and CLUSTER_ATTEMPT (from
// 1) in its environment.
struct StageSpec {
  std::string name{};
  std::vector<std::string> after{};  // Stages that must succeed first; batch only.
  Command command{};
  std::vector<Command> commands{};
  std::uint32_t instances = 1;
  Resources resources{};  // For each task.
  // The job fails when one of its batch tasks has failed this many times. A task that is lost with
  // its agent runs again without counting, until it was lost `losses_max(attempts_max)` times.
  // Launches that fail because of the agent never count. Services have no limit.
  std::uint32_t attempts_max = 1;
  Duration kill_grace = std::chrono::seconds(5);
  TaskSettings settings{};  // For each task.

  friend bool operator==(const StageSpec&, const StageSpec&) = default;
};

struct JobSpec {
  // Chosen by the submitter and unique among stored jobs. Submitting the same job again is not an
  // error.
  JobId id{};
  std::string name{};
  JobKind kind = JobKind::batch;
  std::vector<StageSpec> stages{};  // A service has exactly one.
  // Set if the job is a version of a service (service.hpp). Since format 8 of the state.
  std::string service{};
  std::uint32_t version = 0;
  JobSettings settings{};  // Batches only. Since format 9.

  friend bool operator==(const JobSpec&, const JobSpec&) = default;
};

enum class JobState : std::uint8_t {
  active = 0,    // Running or waiting to run.
  stopping = 1,  // An operator stopped it or it failed; its tasks are being killed.
  succeeded = 2,
  failed = 3,
  stopped = 4,
};

// How often a batch task may be lost before its job fails. The limit exists because a task that is
// lost repeatedly may be what kills the agents.
constexpr std::uint32_t losses_max(std::uint32_t attempts_max) {
  return attempts_max > 5 ? attempts_max : 5;
}

std::string_view to_string(JobState);
bool is_terminal(JobState);

inline constexpr std::size_t stages_max = 10'000;

// Returns one line that says what is wrong with a spec and how to correct it; empty if it is valid.
std::string problem_of(const JobSpec&);
// The rules that every replica checks when it applies a submitted job. They determine the state, so
// they may change only together with its format (src/registry/state/format.hpp). `problem_of` may
// refuse more.
std::string problem_of_applied(const JobSpec&, std::uint32_t format);
// Returns the format of the state that a job needs, because earlier ones would ignore part of it.
std::uint32_t format_for(const JobSpec&);

// True if the stage has a task for each number or text of a list. There may be very many, so the
// state keeps only what later tasks need of those that have succeeded.
bool is_array(const StageSpec&);
// Returns the CLUSTER_INPUT of the task with this index. Empty: the stage is no array.
std::string input_of(const StageSpec&, std::uint32_t index);

// Returns the settings without those that only the job scheduler uses.
TaskSettings without_job_settings(const TaskSettings&);

// Returns the role on whose account the stage's tasks run: "*" if it names none.
const std::string& role_of(const StageSpec&);
// Returns the role around those of all stages. Empty: there is none, or a stage names no role.
std::string role_of(const JobSpec&);

// The framework of the cluster's own job scheduler. Only its tasks belong to jobs.
const FrameworkId& jobs_framework();

}  // namespace cluster
