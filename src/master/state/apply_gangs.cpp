// Gangs of batches, which run and restart as a whole since format 10 (docs/applications/gangs.md).
//
// The first member that ends without success aborts the run, and the job scheduler kills the
// others. Members fail when they lose a peer, and often report that before the peer's own end is
// known. So the cause is final only when the last member has ended: a preemption or a loss of any
// member replaces a failure. With `ends_with_rank_0`, so does the success of rank 0.
#include "api/model/task_ends.hpp"
#include "base/task/retry_rules.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/gang_end.hpp"

namespace cluster {
namespace {

using GangAbort = StageRecord::Abort;

GangAbort abort_cause_of(const TaskStatus& status, const StageSpec& stage, bool is_draining) {
  if (status.state == TaskState::finished) return GangAbort::none;
  if (status.state == TaskState::dropped || status.reason == "evicted" ||
      is_stopped_by_shutdown(status) || (is_draining && status.state == TaskState::killed)) {
    return GangAbort::interrupted;
  }
  if (status.state == TaskState::lost || status.reason == "machine_memory" ||
      status.reason == "machine_restarted") {
    return GangAbort::lost;
  }
  return is_retried(stage.settings.retry_on, status) ? GangAbort::failed : GangAbort::fatal;
}

bool is_gang_failure(GangAbort cause) {
  return cause == GangAbort::failed || cause == GangAbort::fatal;
}

std::string member_end_text(const TaskStatus& status) {
  std::string text(to_string(status.state));
  if (status.reason == "evicted") {
    text = "preempted";
  } else {
    if (status.exit) {
      text = status.exit->signal != 0 ? "signal " + std::to_string(status.exit->signal)
                                      : "exit code " + std::to_string(status.exit->code);
    }
    if (!status.reason.empty()) text += ", " + status.reason;
  }
  const std::string detail(detail_of(status));
  return detail.empty() ? text : text + ": " + detail;
}

}  // namespace

bool RegistryApply::gang_member_ended(JobRecord& job, const TaskRecord& task,
                                      const TaskStatus& status) {
  const JobRef& ref = *task.job;
  if (state_.format_ < registry::format_of_gangs || !is_batch_gang(job, ref.stage)) return false;
  ClusterState::JobCounts& counts = state_.job_counts_[ref.job];
  ClusterState::StageCounts& members = counts.stages[ref.stage];
  const bool has_succeeded = status.state == TaskState::finished;
  if (registry::is_gang_complete(state_, job, ref.stage)) {
    if (has_succeeded) return false;
    change_instance(job, ref.stage, ref.index, [&](JobTask& member) {
      member.state = JobTask::State::succeeded;
      member.exit.reset();
      member.ended_at = status.at;
    });
    --counts.launched;
    --counts.open;
    change_job(job, [](JobRecord&) {});
    stage_progressed(ref, false, false, status.at);
    return true;
  }
  const StageRecord before = job.stages[ref.stage];
  if (has_succeeded && ref.index == 0 && is_gang_failure(before.abort) &&
      registry::ends_with_rank_0(state_, job, ref.stage)) {
    revoke_gang_abort(job, ref.stage);
    return false;
  }
  const bool is_first = before.abort == GangAbort::none;
  // Each launch is an entry of its own, so a refusal or a new leader can leave some members out.
  const bool is_partial = is_first && members.open > members.launched;
  const GangAbort cause =
      is_partial ? GangAbort::interrupted
                 : abort_cause_of(status, job.spec.stages[ref.stage], is_drained(task));
  if (is_first && cause == GangAbort::none) return false;

  const bool replaces_failure = is_gang_failure(before.abort) &&
                                (cause == GangAbort::lost || cause == GangAbort::interrupted);
  if (replaces_failure) {
    change_instance(job, ref.stage, before.abort_rank, [](JobTask& member) {
      --member.failures;
      ++member.losses;
    });
  }
  const bool is_cause = is_first || replaces_failure;
  change_instance(job, ref.stage, ref.index, [&](JobTask& member) {
    member.state = JobTask::State::waiting;
    member.exit = status.exit;
    member.ended_at = status.at;
    ++(is_cause && is_gang_failure(cause) ? member.failures : member.losses);
    if (is_cause && cause == GangAbort::lost) ++member.lost_runs;
  });
  if (is_cause) {
    change_stage(ref.job, ref.stage, [&](StageRecord& stage) {
      stage.abort = cause;
      stage.abort_rank = ref.index;
      stage.abort_reason =
          is_partial ? "not all members could be launched" : member_end_text(status);
    });
  }
  --counts.launched;
  --members.launched;
  change_job(job, [](JobRecord&) {});
  if (members.launched == 0) end_gang_run(job, ref.stage, status.at);
  return true;
}

// Counts the members as succeeded whose ends have overtaken the success of rank 0.
void RegistryApply::revoke_gang_abort(JobRecord& job, std::uint32_t number) {
  ClusterState::JobCounts& counts = state_.job_counts_[job.spec.id];
  for (std::size_t i = 0; i < job.tasks[number].size(); ++i) {
    if (job.tasks[number][i].state != JobTask::State::waiting) continue;
    --counts.open;
    --counts.stages[number].open;
    change_instance(job, number, i, [&](JobTask& member) {
      member.state = JobTask::State::succeeded;
      member.exit.reset();
      --(i == job.stages[number].abort_rank ? member.failures : member.losses);
    });
  }
  change_stage(job.spec.id, number, [](StageRecord& stage) {
    stage.abort = GangAbort::none;
    stage.abort_rank = 0;
    stage.abort_reason.clear();
  });
}

// Lets all members of an aborted run start again, or fails the stage if no attempt is left.
void RegistryApply::end_gang_run(JobRecord& job, std::uint32_t number, WallTime at) {
  const JobId id = job.spec.id;
  const StageSpec& spec = job.spec.stages[number];
  const StageRecord run = job.stages[number];
  ClusterState::JobCounts& counts = state_.job_counts_[id];
  ClusterState::StageCounts& members = counts.stages[number];
  std::uint32_t failures = 0;
  std::uint32_t lost_runs = 0;
  for (std::size_t i = 0; i < job.tasks[number].size(); ++i) {
    const JobTask& member = job.tasks[number][i];
    CLUSTER_CHECK(member.state != JobTask::State::launched, "all members have ended", id);
    failures += member.failures;
    lost_runs += member.lost_runs;
    if (member.state != JobTask::State::succeeded) continue;
    counts.result_size -= member.output->result.size();
    ++counts.open;
    ++members.open;
    change_instance(job, number, i, [](JobTask& row) {
      row.state = JobTask::State::waiting;
      row.output = StageOutput{.agent = {}, .result = {}, .digest = row.output->digest};
      ++row.losses;
    });
  }
  const bool is_lost = run.abort == GangAbort::lost;
  const bool is_last = run.abort == GangAbort::fatal ||
                       (run.abort == GangAbort::failed && failures >= spec.attempts_max) ||
                       (is_lost && lost_runs >= losses_max(spec.attempts_max));
  if (!is_last) return;
  change_instance(job, number, run.abort_rank,
                  [](JobTask& member) { member.state = JobTask::State::failed; });
  ++members.failed;
  --members.open;
  const std::uint32_t times = is_lost ? lost_runs : failures;
  change_job(job, [&](JobRecord& row) {
    if (!row.message.empty() && !row.is_stopped) return;
    row.message = "the gang of stage " + spec.name + (is_lost ? " was lost " : " failed ") +
                  (times == 1 ? "once" : std::to_string(times) + " times, at last") + " at rank " +
                  std::to_string(run.abort_rank) + ": " + run.abort_reason;
  });
  if (spec.settings.keep_going) return end_stages(id, {{number, Outcome::failed}}, at);
  fail_stage(id, number, at);
}

}  // namespace cluster
