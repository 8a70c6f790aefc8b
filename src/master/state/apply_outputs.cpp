// Computes lost outputs again, since format 10 (docs/applications/uploads-and-outputs.md).
//
// Nothing happens until a task fails to get its inputs. Then the tasks that made them wait again,
// and their stages are open again. If those lack inputs too, the same happens one stage earlier.
#include <optional>

#include "api/model/format.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/lost_outputs.hpp"
#include "master/state/apply.hpp"
#include "master/state/gang_end.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster {
namespace {

// Returns the task whose outputs could not be copied.
std::optional<JobRef> source_of_failed_copy(const JobSpec& job, const TaskStatus& status) {
  const std::string_view prefix = copy_failed_prefix;
  std::string_view text = status.message;
  if (status.reason != reason_no_inputs || !text.starts_with(prefix)) return std::nullopt;
  text.remove_prefix(prefix.size());
  return parse_task_id(job, text.substr(0, text.find(' ')));
}

}  // namespace

bool RegistryApply::recompute_inputs(JobRecord& job, const JobRef& reader,
                                     const TaskStatus& status) {
  if (state_.format_ < registry::format_of_task_inputs || job.stages.empty()) return false;
  const auto source = source_of_failed_copy(job.spec, status);
  if (!source) return false;
  const JobTask named = job.tasks[source->stage][source->index];
  // Another task has reported the loss before.
  if (named.state != JobTask::State::succeeded || named.attempt != source->attempt) return true;
  if (!registry::has_reachable_outputs(state_, named)) {
    if (starts_without_lost_inputs(job, reader.stage)) return true;
  } else if (!status.message.ends_with(outputs_not_kept)) {
    // The agent may have returned since the task was told of the loss, or got no address.
    return status.message.ends_with(outputs_unavailable) ||
           status.message.find(std::string(copy_failed_infix) + ": ") != std::string::npos;
  }

  if (job.is_stopped) return false;  // Its work must not begin again.
  ClusterState::JobCounts& counts = state_.job_counts_.at(reader.job);
  const auto may_run_again = [&](std::uint32_t stage, const JobTask& task) {
    // A stage that was stopped would also start its other tasks.
    const bool was_stopped =
        job.stages[stage].outcome != Outcome::open && counts.stages[stage].open > 0;
    return !was_stopped && task.lost_runs + 1 < losses_max(job.spec.stages[stage].attempts_max);
  };
  if (!may_run_again(source->stage, named)) return false;
  for (const std::uint32_t stage : counts.stages[reader.stage].before) {
    if (job.spec.stages[stage].settings.outputs.empty()) continue;
    const JobTasks& tasks = job.tasks[stage];
    std::set<std::size_t> lost;
    for (std::size_t i = 0; i < tasks.size(); ++i) {
      if (tasks[i].state != JobTask::State::succeeded || !may_run_again(stage, tasks[i])) continue;
      // A member that was stopped after rank 0 never had outputs.
      if (!tasks[i].output->agent && registry::ends_with_rank_0(state_, job, stage)) continue;
      const bool is_named = stage == source->stage && i == source->index;
      if (is_named || !registry::has_reachable_outputs(state_, tasks[i])) lost.insert(i);
    }
    if (lost.empty()) continue;
    for (std::size_t i = 0; i < tasks.size(); ++i) {
      const bool is_needed = lost.contains(i) || is_batch_gang(job, stage);
      if (!is_needed || tasks[i].state != JobTask::State::succeeded) continue;
      change_instance(job, stage, i, [&](JobTask& task) {
        task = {.attempt = task.attempt,
                .failures = task.failures,
                .losses = task.losses + 1,
                .task = task.task,
                .lost_runs = task.lost_runs + (lost.contains(i) ? 1u : 0u)};
      });
    }
    if (job.stages[stage].outcome == Outcome::open) continue;
    change_stage(reader.job, stage, [](StageRecord& record) { record = {}; });
  }
  const std::uint64_t launched = counts.launched;
  counts = counts_of(job);
  CLUSTER_CHECK(counts.launched == launched, "only tasks that have ended run again", reader.job);
  tell(Kind::instances_changed, reader.job);
  events_.back().message = reason_no_inputs;
  return true;
}

}  // namespace cluster
