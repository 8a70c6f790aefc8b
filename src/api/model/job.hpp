// A job is work that outlives its submitter. A service is kept running; a batch runs to its end,
// stage by stage. The spec and the progress are part of the replicated state, so the scheduler of
// any new leader continues the job.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/job_settings.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/task.hpp"

namespace cluster {

// How often a batch task may be lost before its job fails. The limit exists because a task that is
// lost repeatedly may be what kills the agents.
constexpr std::uint32_t losses_max(std::uint32_t attempts_max) {
  return attempts_max > 5 ? attempts_max : 5;
}

inline constexpr std::size_t stages_max = 10'000;

// Returns one line that says what is wrong with a spec and how to correct it; empty if it is valid.
std::string problem_of(const JobSpec&);
// The rules that every replica checks when it applies a submitted job. They determine the state, so
// they may change only together with its format (src/api/model/format.hpp). `problem_of` may
// refuse more.
std::string problem_of_applied(const JobSpec&, std::uint32_t format);

// Clears what the leader fills in when it admits a job.
void clear_admission_fields(JobSpec&);
// True for services, and for batches with aliases or published ports.
bool is_discoverable(const JobSpec&);

// True if the stage has a task for each number or text of a list. There may be very many, so the
// state keeps only what later tasks need of those that have succeeded.
bool is_array(const StageSpec&);
// Returns the CLUSTER_INPUT of the task with this index. Empty: the stage is no array.
std::string input_of(const StageSpec&, std::uint32_t index);
std::vector<std::string> inputs_of_stage(const StageSpec&);  // Returns all of them.
// Returns the input for a list, where a very long one ends with "...". The stage may be null.
std::string shown_input(const StageSpec*, const std::optional<JobRef>&);
// Returns ` (input "a.csv")` on one line, or nothing if the stage is no array. The state contains
// this text, so it may change only together with its format.
std::string input_note(const StageSpec&, std::uint32_t index);

// Returns the settings without those that only the job scheduler uses.
TaskSettings without_job_settings(const TaskSettings&);

// Returns the role on whose account the stage's tasks run: "*" if it names none.
const std::string& role_of(const StageSpec&);
// Returns the role around those of all stages. Empty: there is none, or a stage names no role.
std::string role_of(const JobSpec&);

// The framework of the cluster's own job scheduler. Only its tasks belong to jobs.
const FrameworkId& jobs_framework();

}  // namespace cluster
