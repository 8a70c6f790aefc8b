// A job's progress. It is updated by the same entry that launches or ends one of its tasks, so the
// two can never disagree.
//
//   instance:  waiting -> launched -> succeeded | failed | waiting again
//   job:       active -> succeeded            every instance of a batch has succeeded
//              active -> stopping -> failed   an instance has failed for good, and none is launched
//              active -> stopping -> stopped  it was told to stop, and none is launched
//
// Since format 9, the outcomes of its stages decide about a batch (apply_batches.cpp).
#include <algorithm>
#include <map>
#include <string_view>

#include "api/model/format.hpp"
#include "api/model/job_graph.hpp"
#include "api/model/job_memory.hpp"
#include "api/model/task_ends.hpp"
#include "base/check.hpp"
#include "base/task/retry_rules.hpp"
#include "base/task/spec_rules.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"

namespace cluster {

std::string RegistryApply::problem_of_ref(const JobRef& ref) const {
  const JobRecord* job = state_.find(ref.job);
  if (job == nullptr) return "no such job is known";
  if (job->state != JobState::active) return "the job is " + std::string(to_string(job->state));
  if (ref.stage >= job->tasks.size() || ref.index >= job->tasks[ref.stage].size()) {
    return "the job has no such instance";
  }
  const JobTask& instance = job->tasks[ref.stage][ref.index];
  if (!is_wanted(instance)) return "this instance is not wanted any more";
  if (instance.state != JobTask::State::waiting) return "this instance of the job does not wait";
  if (ref.attempt == 0 || ref.attempt != next_attempt(*job, instance)) {
    return "the next attempt of this instance is another one";
  }
  return job->stages.empty() ? "" : problem_of_stage(*job, ref.stage);
}

void RegistryApply::instance_launched(const JobRef& ref, const TaskRecord& task) {
  JobRecord& job = row_to_change(tables_.jobs, ref.job);
  change_instance(job, ref.stage, ref.index, [&](JobTask& instance) {
    instance.state = JobTask::State::launched;
    instance.is_outdated = false;
    instance.attempt = ref.attempt;
    instance.task = task.key.task;
  });
  ClusterState::JobCounts& counts = state_.job_counts_[ref.job];
  ++counts.launched;
  if (!job.stages.empty()) {
    const bool is_first = ++counts.stages[ref.stage].launched == 1;
    if (is_first && job.stages[ref.stage].abort != StageRecord::Abort::none) {
      change_stage(ref.job, ref.stage, [](StageRecord& stage) {
        stage.abort = StageRecord::Abort::none;
        stage.abort_rank = 0;
        stage.abort_reason.clear();
      });
    }
    if (job.stages[ref.stage].began_at == WallTime{}) {
      change_stage(ref.job, ref.stage,
                   [&](StageRecord& stage) { stage.began_at = task.launched_at; });
    }
  }
  change_job(job, [](JobRecord&) {});
  tell(Kind::job_changed, ref.job);
}

namespace {

constexpr std::size_t results_size_max = 4u << 20;  // For a whole job.

// Returns true if the task ran or may have run, and was not at fault as far as is known: its agent
// or supervisor died, or the system killed it because others used the machine's memory.
bool is_lost_run(const TaskStatus& status, bool has_format_8) {
  if (status.state == TaskState::lost) return true;
  return has_format_8 && status.state == TaskState::failed && status.reason == "machine_memory";
}

struct InstanceEnd {
  const TaskStatus& status;
  const StageSpec& stage;
  bool is_batch = false;
  bool is_active = false;  // Neither the job nor the stage is being stopped.
  bool is_draining = false;
  bool is_cancelled = false;
  std::uint32_t format = 0;
};

// Records the end of one task of a job. Ends count as successes or failures only while the job is
// active: a task that is killed because the job stops or its agent drains has not failed. A
// `dropped` task never ran.
void end_instance(JobTask& instance, const InstanceEnd& end) {
  const TaskStatus& status = end.status;
  const bool has_format_8 = end.format >= 8;
  // Since format 8, agents that need revocable resources back do not use up attempts.
  const bool is_evicted =
      (end.is_draining && status.state == TaskState::killed) ||
      (has_format_8 && status.state == TaskState::failed && status.reason == "evicted");
  instance.exit = status.exit;
  instance.ended_at = status.at;
  instance.state = JobTask::State::waiting;
  if (!is_wanted(instance)) return;
  if (end.is_batch && status.state == TaskState::finished) {
    instance.state = JobTask::State::succeeded;
  }
  if (!end.is_active) return;
  const std::uint32_t attempts_max = end.stage.attempts_max;
  const bool is_lost = is_lost_run(status, has_format_8);
  if (end.format >= 10 && end.stage.settings.at_most_once && (is_evicted || is_lost)) {
    ++(is_lost ? instance.losses : instance.failures);
    if (is_lost) ++instance.lost_runs;
    instance.state = JobTask::State::failed;
    return;
  }
  if (is_evicted || is_lost || status.state == TaskState::dropped) {
    ++instance.losses;
    if (!has_format_8 || !is_lost) return;
    // The limit is for tasks that crash their machines.
    if (end.format >= 10 && is_stopped_by_shutdown(status)) return;
    ++instance.lost_runs;
    if (end.is_batch && instance.lost_runs >= losses_max(attempts_max)) {
      instance.state = JobTask::State::failed;
    }
    return;
  }
  if (status.state == TaskState::failed || status.state == TaskState::error ||
      status.state == TaskState::killed) {
    ++instance.failures;
    const bool is_last = end.is_cancelled || instance.failures >= attempts_max ||
                         (end.format >= 9 && !is_retried(end.stage.settings.retry_on, status));
    if (end.is_batch && is_last) instance.state = JobTask::State::failed;
  }
}

// Keeps what later stages need of a task that has succeeded.
void keep_output(JobTask& instance, const StageSpec& stage, const TaskStatus& status,
                 std::uint64_t digest, bool may_restart) {
  // An array has so many tasks that nothing else is kept of them.
  if (is_array(stage) && !may_restart)
    instance = JobTask{.state = instance.state, .attempt = instance.attempt};
  const bool has_files = !stage.settings.outputs.empty();
  instance.output = StageOutput{
      .agent = has_files ? status.agent : AgentId(), .result = status.data, .digest = digest};
}

std::string why_failed(const StageSpec& stage, std::uint32_t index, const JobTask& instance,
                       const TaskStatus& status, std::uint32_t format) {
  const bool is_lost = is_lost_run(status, format >= 8);
  const std::uint32_t times = is_lost ? instance.lost_runs : instance.failures;
  std::string text = "task " + std::to_string(index);
  // Every viewer reads this text, so it has an input only if that is a number.
  const bool is_private =
      format >= registry::format_of_safe_defaults && stage.settings.array.empty();
  if (format >= registry::format_of_batch_changes && !is_private) text += input_note(stage, index);
  text += " of stage " + stage.name;
  text += is_lost ? " was lost " : " failed ";
  text += times == 1 ? "once: " : std::to_string(times) + " times, at last: ";
  if (status.exit && status.exit->signal != 0) {
    text += "signal " + std::to_string(status.exit->signal);
  } else if (status.exit) {
    text += "exit code " + std::to_string(status.exit->code);
  } else if (!is_lost) {
    text += to_string(status.state);
  }
  if (!status.reason.empty()) text += (text.ends_with(' ') ? "" : ", ") + status.reason;
  if (!status.message.empty()) text += ": " + status.message;
  return text;
}

}  // namespace

void RegistryApply::instance_ended(const TaskRecord& task, const Bytes& digests) {
  const JobRef ref = *task.job;
  JobRecord* job = tables_.jobs.change(ref.job);
  CLUSTER_CHECK(job != nullptr, "a job outlives its launched tasks", ref.job);
  const JobTask& before = job->tasks[ref.stage][ref.index];
  CLUSTER_CHECK(before.state == JobTask::State::launched && before.task == task.key.task,
                "a launched task is the one that its instance waits for", ref.job, task.key.task);
  const bool has_stages = !job->stages.empty();
  const bool is_active = job->state == JobState::active &&
                         (!has_stages || job->stages[ref.stage].outcome == Outcome::open);
  ClusterState::JobCounts& counts = state_.job_counts_[ref.job];
  TaskStatus status = task.status;
  if (has_stages && counts.result_size + status.data.size() > results_size_max) {
    status.state = TaskState::failed;
    status.reason = "results";
    status.message = "the results of this job have over 4 MiB together; use outputs instead";
  }

  std::uint64_t digest = 0;
  if (pins_first_images(*job) && state_.format_ >= registry::format_of_safe_defaults)
    digest = review_end(*job, ref, decode_task_digests(digests.view()), is_active, status);
  if (is_active && recompute_inputs(*job, ref, status)) status.state = TaskState::dropped;
  update_failures(*job, task, status);
  if (is_active && gang_member_ended(*job, task, status)) {
    settle(ref.job, status.at);
    tell(Kind::job_changed, ref.job);
    return trim_ended_jobs();
  }

  // The tasks of an array are independent, so an operator's kill gives up only this one.
  const bool is_cancelled = status.state == TaskState::killed && status.reason == reason_operator &&
                            state_.format_ >= registry::format_of_cancelled_tasks &&
                            is_array(job->spec.stages[ref.stage]);
  change_instance(*job, ref.stage, ref.index, [&](JobTask& instance) {
    const StageSpec& stage = job->spec.stages[ref.stage];
    end_instance(instance, {.status = status,
                            .stage = stage,
                            .is_batch = job->spec.kind == JobKind::batch,
                            .is_active = is_active,
                            .is_draining = is_drained(task),
                            .is_cancelled = is_cancelled,
                            .format = state_.format_});
    if (has_stages && instance.state == JobTask::State::succeeded) {
      const std::uint32_t lost_runs = instance.lost_runs;
      keep_output(instance, stage, status, digest,
                  has_format_10() && is_batch_gang(*job, ref.stage));
      // It also limits how often lost outputs are computed again.
      if (has_format_10() && instance.output->agent) instance.lost_runs = lost_runs;
    }
  });
  const JobTask& instance = job->tasks[ref.stage][ref.index];
  const bool has_failed = instance.state == JobTask::State::failed;
  --counts.launched;
  if (instance.state == JobTask::State::succeeded) --counts.open;
  if (has_stages) counts.result_size += instance.output->result.size();

  if (has_failed && has_format_10()) status.message = detail_of(status);
  change_job(*job, [&](JobRecord& row) {
    if (!has_failed) return;
    if (!has_stages) row.state = JobState::stopping;
    if (!has_stages || row.message.empty() || row.is_stopped) {
      row.message = why_failed(row.spec.stages[ref.stage], ref.index,
                               row.tasks[ref.stage][ref.index], status, state_.format_);
    }
  });
  if (has_stages) stage_progressed(ref, has_failed, is_cancelled, status.at);
  settle(ref.job, status.at);
  tell(Kind::job_changed, ref.job);
  trim_ended_jobs();
}

void RegistryApply::settle(const JobId& id, WallTime now) {
  const JobRecord& job = *state_.find(id);
  const ClusterState::JobCounts& counts = state_.job_counts_[id];
  const auto has_failed = [&] {
    if (!job.stages.empty()) return std::ranges::any_of(job.stages, fails_its_job);
    return std::ranges::any_of(job.tasks, [](const JobTasks& stage) {
      return std::ranges::any_of(
          stage, [](const JobTask& instance) { return instance.state == JobTask::State::failed; });
    });
  };
  const bool is_active = job.state == JobState::active;
  const bool is_complete = job.spec.kind == JobKind::batch &&
                           (job.stages.empty() ? counts.open == 0 : counts.open_stages == 0);
  if (is_active && !is_complete) return;
  // Tasks that succeed while the job is being stopped change nothing: it was told to stop.
  const auto is_cut_short = [&] {
    return job.is_stopped || std::ranges::any_of(job.stages, [](const StageRecord& stage) {
             return stage.cause != EndCause::none;
           });
  };
  if (counts.launched == 0) {
    const JobState end = is_active && !is_cut_short() ? JobState::succeeded : JobState::stopped;
    end_job(id, has_failed() ? JobState::failed : end, now);
    return release_waiting(id);
  }
  if (!is_active) return;
  // Only outdated tasks of a stage that is not needed any more keep the job from succeeding.
  if (state_.format_ >= registry::format_of_safe_defaults && !is_cut_short() && !has_failed())
    return;
  change_job(id, [](JobRecord& row) { row.state = JobState::stopping; });
}

void RegistryApply::end_job(const JobId& id, JobState state, WallTime now) {
  stop_waiting(id);
  change(tables_.jobs, id, [&](JobRecord& row) {
    if (state_.format_ >= registry::format_of_batch_changes && state != JobState::succeeded &&
        row.retried_at != WallTime{} && row.message.empty())
      row.message = "the retry has left out tasks that have not succeeded";
    row.state = state;
    row.ended_at = now;
    if (state_.format_ >= registry::format_of_job_lifetimes) row.ended_revision = at_.value();
  });
  const JobRecord& job = *state_.find(id);
  state_.ended_jobs_.insert(job);
  state_.open_job_bytes_.add({role_of(job.spec), {state_.job_counts_[id].bytes}}, -1);
  state_.job_counts_.erase(id);
  if (state == JobState::failed) record_job(id, job.is_skipped ? "job_skipped" : "job_failed", now);
}

void RegistryApply::on(const SubmitJob& command) {
  const JobSpec& spec = command.job;
  if (std::string problem = problem_of_applied(spec, state_.format_); !problem.empty()) {
    return refuse({.job = spec.id}, std::move(problem));
  }
  if (const JobRecord* known = state_.find(spec.id)) {
    if (known->spec != spec) {
      return refuse({.job = spec.id}, "a job with this id and another spec is known already");
    }
    // Submitting the same job again is neither an error nor a change.
    return tell(Kind::job_submitted, spec.id);
  }
  if (has_format_9()) {
    std::vector<JobId> waits;
    std::string problem = problem_of_dependencies(spec, waits);
    if (!problem.empty()) return refuse({.job = spec.id}, std::move(problem));
  }
  add_job(spec, command.at, true);
}

void RegistryApply::add_job(JobSpec spec, WallTime at, bool is_wanted) {
  if (!has_format_8()) {
    spec.service.clear();
    spec.version = 0;
  }
  if (!has_format_9()) spec.settings = {};
  const JobId id = spec.id;
  const JobTask task{.retired_at = is_wanted ? WallTime{} : at};
  JobRecord job{.spec = std::move(spec), .submitted_at = at, .revision = at_.value()};
  job.has_safe_defaults = state_.format() >= registry::format_of_safe_defaults;
  for (const StageSpec& stage : job.spec.stages) job.tasks.emplace_back(stage.instances, task);
  if (has_format_9() && job.spec.kind == JobKind::batch) job.stages.resize(job.tasks.size());
  job.message = problem_of_dependencies(job.spec, job.waits_for);
  const bool can_begin = job.message.empty();
  registry::add(state_.digest_, registry::rows_of(job));
  index(state_, tables_.jobs.insert(std::move(job)));
  if (!can_begin) end_job(id, JobState::failed, at);
  tell(Kind::job_submitted, id);
}

void RegistryApply::index(ClusterState& state, const JobRecord& job) {
  ClusterState::JobCounts& counts = state.job_counts_[job.spec.id] = counts_of(job);
  counts.bytes = memory_of_job(job.spec);
  state.open_job_bytes_.add({role_of(job.spec), {counts.bytes}}, 1);
  for (const JobId& other : job.waits_for) state.awaited_jobs_[other].insert(job.spec.id);
}

ClusterState::JobCounts RegistryApply::counts_of(const JobRecord& job) {
  ClusterState::JobCounts counts;
  for (const JobTasks& stage : job.tasks) {
    ClusterState::StageCounts its;
    stage.for_each_run([&](std::size_t, std::size_t run, const JobTask& task) {
      const auto count = static_cast<std::uint32_t>(run);
      const bool is_left_out = !job.stages.empty() && !is_wanted(task);
      switch (is_left_out ? JobTask::State::failed : task.state) {
        case JobTask::State::launched: its.launched += count; [[fallthrough]];
        case JobTask::State::waiting: its.open += count; break;
        case JobTask::State::failed: its.failed += count; break;
        case JobTask::State::succeeded: break;
      }
      if (task.output) counts.result_size += count * task.output->result.size();
    });
    counts.launched += its.launched;
    counts.open += its.open + its.failed;
    if (!job.stages.empty()) counts.stages.push_back(std::move(its));
  }
  if (job.stages.empty()) return counts;
  std::map<std::string_view, std::uint32_t> numbers;
  for (std::uint32_t i = 0; i < job.stages.size(); ++i) {
    numbers.emplace(job.spec.stages[i].name, i);
    if (job.stages[i].outcome == Outcome::open) ++counts.open_stages;
  }
  for (std::uint32_t i = 0; i < job.stages.size(); ++i) {
    for (const std::string& name : job.spec.stages[i].after) {
      const auto before = numbers.find(name);
      if (before == numbers.end()) continue;
      if (job.stages[before->second].outcome == Outcome::open) ++counts.stages[i].awaited;
      counts.stages[i].before.push_back(before->second);
      counts.stages[before->second].followers.push_back(i);
    }
  }
  return counts;
}

std::string RegistryApply::problem_of_instances(const SetInstances& command) const {
  const JobRecord* job = state_.find(command.job);
  if (job == nullptr) return "no such job is known";
  if (job->spec.kind != JobKind::service) return "only services can be scaled; this is a batch";
  if (job->state != JobState::active) return "the job is " + std::string(to_string(job->state));
  const std::size_t commands = job->spec.stages.front().commands.size();
  const std::uint64_t most = commands > 0 ? commands : rules::instances_max;
  for (const SetInstances::Range& range : command.ranges) {
    if (!range.is_wanted || std::uint64_t{range.first} + range.count <= most) continue;
    return "the service has at most " + std::to_string(most) + " instances";
  }
  return {};
}

void RegistryApply::on(const SetInstances& command) {
  if (std::string problem = problem_of_instances(command); !problem.empty()) {
    return refuse({.job = command.job}, std::move(problem));
  }
  JobRecord& job = *tables_.jobs.change(command.job);
  for (const SetInstances::Range& range : command.ranges) {
    const std::size_t end = std::size_t{range.first} + range.count;
    while (range.is_wanted && job.tasks.front().size() < end) {
      job.tasks.front().push_back({.retired_at = command.at});
      registry::add(state_.digest_, registry::row_of(job, 0, job.tasks.front().size() - 1));
      ++state_.job_counts_[command.job].open;
    }
    for (std::size_t i = range.first; i < std::min(end, job.tasks.front().size()); ++i) {
      if (is_wanted(job.tasks.front()[i]) == range.is_wanted) continue;
      change_instance(job, 0, i, [&](JobTask& task) {
        task.retired_at = range.is_wanted ? WallTime{} : command.at;
      });
    }
  }
  change_job(command.job, [](JobRecord&) {});
  tell(Kind::instances_changed, command.job);
}

void RegistryApply::on(const StopJob& command) {
  const JobRecord* known = state_.find(command.job);
  if (known == nullptr) return refuse({.job = command.job}, "no such job is known");
  const JobRecord& job = *known;
  if (is_terminal(job.state)) {
    return refuse({.job = command.job},
                  "the job has ended already: it " +
                      std::string(job.state == JobState::stopped ? "was " : "has ") +
                      std::string(to_string(job.state)));
  }
  if (job.state == JobState::active && (!job.is_stopped || command.skips_cleanup)) {
    const bool ends_stages = skips_work() && !job.stages.empty();
    if (ends_stages) stop_stages(command);
    change_job(command.job, [&](JobRecord& row) {
      if (!ends_stages) row.state = JobState::stopping;
      row.is_stopped = ends_stages;
      row.message = command.reason;
    });
    record_job(command.job, "job_stopped", command.at);
    settle(command.job, command.at);
  }
  tell(Kind::job_changed, command.job);
  trim_ended_jobs();
}

}  // namespace cluster
