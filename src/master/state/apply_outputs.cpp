// Computes lost outputs again, since format 10 (docs/applications/uploads-and-outputs.md).
//
// Nothing happens until a task fails to get its inputs. Then the tasks that made them wait again,
// and their stages are open again. If those lack inputs too, the same happens one stage earlier.
//
// Since format 13, all tasks of a batch see one input. If the new outputs differ from the lost
// ones, everything that has used those runs again. So does a task that has pulled another image
// than the first one with that name.
#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "api/model/format.hpp"
#include "api/model/image_pins.hpp"
#include "api/model/job_graph.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/lost_outputs.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/gang_end.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster {
namespace {

// Stands for lost outputs without a digest. No others count as equal to them.
constexpr std::uint64_t unknown_digest = 1;

constexpr const char* other_image = "its image differs from the one that the job has run first";

std::uint64_t digest_of_output(std::uint64_t files, const Bytes& result) {
  if (files == 0) return 0;
  registry::RowHash hash(registry::RowKind::instance);
  return hash.add(files).add(result.view()).finish()[0] | 2;
}

bool has_used_inputs(const JobTasks& tasks) {
  bool is_found = false;
  tasks.for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
    is_found |= task.state != JobTask::State::waiting;
  });
  return is_found;
}

// True if a failure or a stop has ended the stage. Only a retry opens it again.
bool is_given_up(const StageRecord& stage) {
  return stage.outcome == StageRecord::Outcome::failed || stage.cause != StageRecord::Cause::none;
}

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
        StageOutput lost_output;
        if (state_.format_ >= registry::format_of_safe_defaults)
          lost_output.digest = std::max(task.output->digest, unknown_digest);
        task = {.attempt = task.attempt,
                .failures = task.failures,
                .losses = task.losses + 1,
                .task = task.task,
                .lost_runs = task.lost_runs + (lost.contains(i) ? 1u : 0u)};
        task.output = std::move(lost_output);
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

std::uint64_t RegistryApply::review_end(JobRecord& job, const JobRef& ref,
                                        const TaskDigests& digests, bool is_active,
                                        TaskStatus& status) {
  const bool has_pinned_images = pin_images(job, ref.stage, digests.images);
  const JobTask& task = job.tasks[ref.stage][ref.index];
  const TaskSettings& settings = job.spec.stages[ref.stage].settings;
  const auto fail = [&](const char* reason, std::string message) {
    status.state = TaskState::failed;
    status.reason = reason;
    status.message = std::move(message);
  };
  if (task.is_outdated || !has_pinned_images) {
    // `rerun_readers` leaves such tasks alone, so the image is the cause.
    if (settings.at_most_once) {
      fail("image", other_image);
    } else {
      status.state = TaskState::dropped;
      status.reason.clear();
    }
    return 0;
  }
  if (status.state != TaskState::finished || settings.outputs.empty()) return 0;
  const std::uint64_t digest = digest_of_output(digests.outputs, status.data);
  if (task.output->digest == 0 || task.output->digest == digest) return digest;
  if (!is_active) {
    status.state = TaskState::dropped;  // A retry runs it again, and all that follow it.
  } else if (const std::string why = rerun_readers(job, ref.stage); !why.empty()) {
    fail("outputs", "its outputs differ from the lost ones, and " + why +
                        "; `cluster retry` runs all stages after it again");
  }
  return digest;
}

std::string RegistryApply::rerun_readers(JobRecord& job, std::uint32_t source) {
  const JobId id = job.spec.id;
  ClusterState::JobCounts& counts = state_.job_counts_.at(id);
  std::vector<std::uint32_t> open;
  for (const std::uint32_t stage : counts.stages[source].followers) {
    const bool has_read_result =
        is_unneeded(job.stages[stage]) &&
        job.spec.stages[stage].settings.run_if.contains(job.spec.stages[source].name);
    if (has_read_result || has_stage_begun(job, stage)) open.push_back(stage);
  }
  std::set<std::uint32_t> readers;
  while (!open.empty()) {
    const std::uint32_t stage = open.back();
    open.pop_back();
    const StageSpec& spec = job.spec.stages[stage];
    const StageKind kind = kind_by_condition(spec);
    if (kind != StageKind::work && has_stage_begun(job, stage)) {
      if (kind == StageKind::handler) continue;  // The job fails in any case.
      return "the clean-up " + spec.name + " has begun";
    }
    if (!readers.insert(stage).second) continue;
    if (spec.settings.at_most_once && has_used_inputs(job.tasks[stage]))
      return "stage " + spec.name + " depends on those and has at_most_once";
    const std::vector<std::uint32_t>& followers = counts.stages[stage].followers;
    if (!is_given_up(job.stages[stage]))
      open.insert(open.end(), followers.begin(), followers.end());
  }
  if (readers.empty()) return {};
  for (const std::uint32_t stage : readers) reset_reader(job, stage);
  counts = counts_of(job);
  tell(Kind::instances_changed, id);
  events_.back().message = reason_no_inputs;
  return {};
}

void RegistryApply::reset_reader(JobRecord& job, std::uint32_t stage) {
  const JobTasks before = job.tasks[stage];
  before.for_each_run([&](std::size_t first, std::size_t count, const JobTask& was) {
    if (was.attempt == 0 || was.is_outdated || was.state == JobTask::State::failed) return;
    for (std::size_t i = first; i < first + count; ++i) {
      if (was.state == JobTask::State::launched) {
        stop_outdated(job, stage, i,
                      "outputs of an earlier stage were lost, and the new ones differ");
        continue;
      }
      change_instance(job, stage, i, [](JobTask& task) {
        task.is_outdated = true;  // A lost task must not be resumed.
        if (task.state != JobTask::State::succeeded) return;
        task.state = JobTask::State::waiting;
        task.exit.reset();
        task.ended_at = {};
        task.output = StageOutput();
        ++task.losses;
      });
    }
  });
  if (job.stages[stage].outcome == Outcome::open || is_given_up(job.stages[stage])) return;
  change_stage(job.spec.id, stage, [](StageRecord& record) { record = {}; });
}

void RegistryApply::stop_outdated(JobRecord& job, std::uint32_t stage, std::size_t index,
                                  std::string why) {
  change_instance(job, stage, index, [](JobTask& task) { task.is_outdated = true; });
  on(StopTask{.key = {jobs_framework(), job.tasks[stage][index].task},
              .cause = {.reason = "outdated", .message = std::move(why), .is_event = true}});
}

bool RegistryApply::pin_images(JobRecord& job, std::uint32_t stage, const ImagePins& images) {
  if (images.empty()) return true;
  bool are_equal = true;
  for (const std::string& name : unpinned_images(job.spec.stages[stage].settings, {})) {
    const auto used = images.find(name);
    if (used == images.end() || !is_digest(used->second)) continue;
    if (!job.images.contains(name))
      change_job(job, [&](JobRecord& row) { row.images.insert(*used); });
    are_equal &= job.images.at(name) == used->second;
  }
  return are_equal;
}

void RegistryApply::on(const ReportImages& command) {
  const TaskKey key{jobs_framework(), command.task};
  const TaskRecord* task = state_.find(key);
  if (state_.format_ < registry::format_of_safe_defaults || task == nullptr || !task->job ||
      is_terminal(task->status.state) || !pins_first_images(*state_.find(task->job->job)))
    return refuse({}, "no such task of a submitted job runs");
  const JobRef ref = *task->job;
  JobRecord& job = row_to_change(tables_.jobs, ref.job);
  // A task that cannot run again fails at its end, and is not interrupted before.
  if (!pin_images(job, ref.stage, command.images) &&
      !job.spec.stages[ref.stage].settings.at_most_once)
    stop_outdated(job, ref.stage, ref.index, other_image);
  tell(Kind::job_changed, ref.job);
}

}  // namespace cluster
