// The stages of batches, and batches that follow others, since format 9 of the state.
//
//   stage:  open -> succeeded   all its tasks have succeeded
//           open -> failed      a task has failed for good, or it was interrupted after it began
//           open -> skipped     it never began
//
// A stage may begin when all that it comes after have ended and it is still open. A failure, a time
// limit or a stop interrupts the open stages by their kind (api/model/job_graph.hpp), and the cause
// passes on to those that can then not begin.
#include <algorithm>

#include "api/model/job_graph.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"

namespace cluster {
namespace {

// The text without white space at its end, which a shell's `echo` leaves there.
std::string_view without_line_end(std::string_view text) {
  const std::size_t last = text.find_last_not_of(" \t\r\n");
  return text.substr(0, last == text.npos ? 0 : last + 1);
}

bool is_for_failures(const StageSpec& stage) { return kind_by_condition(stage) != StageKind::work; }

// Says why a job that comes after this one can't begin; empty: it can.
std::string problem_of_end(StageCondition when, const JobRecord& ended, bool skips_work) {
  const bool was_stopped = ended.state == JobState::stopped;
  if (meets_condition(ended, when)) return {};
  if (!skips_work && was_stopped && when == StageCondition::failed) return {};
  const std::string text = "it comes after job " + ended.spec.id.value() + ", which ";
  if (ended.is_skipped) return text + "was skipped";
  return text + (was_stopped ? "was " : "has ") + std::string(to_string(ended.state));
}

}  // namespace

bool RegistryApply::skips_work() const {
  return state_.format_ >= registry::format_of_skipped_work;
}

std::string RegistryApply::problem_of_stage(const JobRecord& job, std::size_t stage) const {
  if (!job.waits_for.empty()) return "the job waits for job " + job.waits_for.front().value();
  if (job.stages[stage].outcome != Outcome::open) return "this stage has ended";
  const ClusterState::StageCounts& counts = state_.job_counts_.at(job.spec.id).stages[stage];
  if (job.is_held) return "the job is held";
  // A launch may have been under way when the limit was lowered.
  const std::uint32_t most = job.spec.stages[stage].settings.running_max;
  if (state_.format_ >= registry::format_of_batch_changes && most > 0 && counts.launched >= most)
    return "the stage runs as many tasks as running_max allows";
  if (counts.awaited == 0) return {};
  for (const std::uint32_t before : counts.before) {
    if (job.stages[before].outcome == Outcome::open) {
      return "stage " + job.spec.stages[before].name + " has not ended";
    }
  }
  return {};
}

// A task of a batch has ended.
void RegistryApply::stage_progressed(const JobRef& ref, bool has_failed, bool is_cancelled,
                                     WallTime at) {
  const JobRecord& job = *state_.find(ref.job);
  ClusterState::StageCounts& counts = state_.job_counts_[ref.job].stages[ref.stage];
  const bool has_succeeded = job.tasks[ref.stage][ref.index].state == JobTask::State::succeeded;
  --counts.launched;
  if (has_failed) ++counts.failed;
  if (has_failed || has_succeeded) --counts.open;
  if (job.stages[ref.stage].outcome != Outcome::open) return;
  if (has_failed && !is_cancelled && !job.spec.stages[ref.stage].settings.keep_going) {
    return fail_stage(ref.job, ref.stage, at);
  }
  if (counts.open > 0) return;
  if (counts.failed == 0) return end_stages(ref.job, {{ref.stage, Outcome::succeeded}}, at);
  // Tasks that a retry has merely left out are no failure, so no handler runs for them.
  EndCause cause = EndCause::stop;
  job.tasks[ref.stage].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
    if (task.state == JobTask::State::failed || !skips_work()) cause = EndCause::none;
  });
  end_stages(ref.job, {{ref.stage, Outcome::failed, cause}}, at);
}

// Fails this stage, and interrupts the other work.
void RegistryApply::fail_stage(const JobId& id, std::uint32_t stage, WallTime at) {
  EndedStages ended{{stage, Outcome::failed}};
  for (const StageEnd& other :
       interrupted_stages(*state_.find(id), StageKind::work, EndCause::failure)) {
    if (other.stage != stage) ended.push_back(other);
  }
  end_stages(id, std::move(ended), at);
}

void RegistryApply::stop_stages(const StopJob& command) {
  stop_waiting(command.job);
  const JobRecord& job = *state_.find(command.job);
  // A job that never began has nothing to clean up.
  bool has_begun = false;
  for (std::uint32_t i = 0; i < job.stages.size(); ++i) has_begun |= has_stage_begun(job, i);
  const bool cleans_up = has_begun && !command.skips_cleanup;
  const StageKind last = cleans_up ? StageKind::handler : StageKind::cleanup;
  end_stages(command.job, interrupted_stages(job, last, EndCause::stop), command.at);
}

RegistryApply::EndedStages RegistryApply::interrupted_stages(const JobRecord& job, StageKind last,
                                                             EndCause cause) const {
  const std::vector<StageKind> kinds = stage_kinds(job);
  EndedStages ended;
  for (std::uint32_t i = 0; i < job.stages.size(); ++i) {
    const StageKind kind = skips_work() ? kinds[i] : kind_by_condition(job.spec.stages[i]);
    if (kind <= last && job.stages[i].outcome == Outcome::open)
      ended.push_back(interrupted_stage(job, i, cause));
  }
  return ended;
}

RegistryApply::StageEnd RegistryApply::interrupted_stage(const JobRecord& job, std::uint32_t stage,
                                                         EndCause cause) const {
  if (!skips_work()) return {stage, Outcome::failed};
  return {stage, has_stage_begun(job, stage) ? Outcome::failed : Outcome::skipped, cause};
}

// A retry clears the time, but may keep tasks that have ended.
bool RegistryApply::has_stage_begun(const JobRecord& job, std::uint32_t stage) const {
  const ClusterState::StageCounts& counts = state_.job_counts_.at(job.spec.id).stages[stage];
  if (job.stages[stage].began_at != WallTime{} || counts.launched > 0) return true;
  bool has_ended_task = false;  // The counts also take tasks as ended that a retry has left out.
  job.tasks[stage].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
    has_ended_task |= task.state != JobTask::State::waiting;
  });
  return has_ended_task;
}

void RegistryApply::end_stages(const JobId& id, EndedStages ended, WallTime at) {
  ClusterState::JobCounts& counts = state_.job_counts_[id];
  while (!ended.empty()) {
    const StageEnd next = ended.back();
    const std::uint32_t number = next.stage;
    ended.pop_back();
    if (state_.find(id)->stages[number].outcome != Outcome::open) continue;
    change_stage(id, number, [&](StageRecord& stage) {
      stage.outcome = next.outcome;
      stage.cause = next.cause;
      stage.ended_at = at;
    });
    --counts.open_stages;
    const JobRecord& job = *state_.find(id);
    for (const std::uint32_t follower : counts.stages[number].followers) {
      const bool is_last = --counts.stages[follower].awaited == 0;
      if (job.stages[follower].outcome != Outcome::open) continue;
      // Only a failed or skipped stage can decide about one that waits for others, too.
      const bool is_decisive =
          next.outcome != Outcome::succeeded && !is_for_failures(job.spec.stages[follower]);
      if (!is_last && !is_decisive) continue;
      if (const auto its = end_of_waiting(job, follower)) ended.push_back(*its);
    }
  }
  tell(Kind::instances_changed, id);
}

std::optional<RegistryApply::StageEnd> RegistryApply::end_of_waiting(const JobRecord& job,
                                                                     std::uint32_t number) const {
  const StageSpec& spec = job.spec.stages[number];
  const ClusterState::StageCounts& counts = state_.job_counts_.at(job.spec.id).stages[number];
  bool follows_failure = false, follows_skip = false;
  EndCause cause = EndCause::none;
  for (const std::uint32_t before : counts.before) {
    const StageRecord& other = job.stages[before];
    const bool is_failed = other.outcome == Outcome::failed;
    follows_failure |= fails_its_job(other) && (is_failed || is_failure_hook(spec));
    follows_skip |= other.outcome == Outcome::skipped;
    cause = std::max({cause, other.cause, is_failed ? EndCause::failure : EndCause::none});
  }
  const StageEnd skip{number, Outcome::skipped, skips_work() ? cause : EndCause::none};
  if (!is_for_failures(spec)) {
    if (cause != EndCause::none) return interrupted_stage(job, number, cause);
    const bool accepts_skipped =
        has_format_10() && spec.settings.when == StageCondition::none_failed;
    if (follows_skip && !accepts_skipped) return skip;
  }
  if (counts.awaited > 0) return std::nullopt;
  if (spec.settings.when == StageCondition::failed && !follows_failure) return skip;
  const auto& wanted = spec.settings.run_if;
  for (const std::uint32_t before : counts.before) {
    const auto result = wanted.find(job.spec.stages[before].name);
    if (result == wanted.end()) continue;
    const std::string_view written = job.tasks[before].front().output->result.view();
    if (without_line_end(written) != without_line_end(result->second)) return skip;
  }
  return std::nullopt;
}

void RegistryApply::on(const FailJob& command) {
  const JobRecord* known = state_.find(command.job);
  const auto refuse_it = [&](std::string why) { refuse({.job = command.job}, std::move(why)); };
  if (known == nullptr) return refuse_it("no such job is known");
  if (known->state != JobState::active || known->stages.empty()) {
    return refuse_it("the job is no active batch");
  }
  EndedStages ended;
  if (command.stage.empty())
    ended = interrupted_stages(*known, StageKind::work, EndCause::time_limit);
  for (std::uint32_t i = 0; i < known->stages.size(); ++i) {
    if (known->spec.stages[i].name == command.stage && known->stages[i].outcome == Outcome::open)
      ended.push_back({i, Outcome::failed});
  }
  if (ended.empty()) return refuse_it("it has ended already");
  // Stages that are for failures begin now.
  if (command.stage.empty()) stop_waiting(command.job);
  change_job(command.job, [&](JobRecord& row) {
    if (row.message.empty() || row.is_stopped) row.message = command.reason;
  });
  const bool is_one_stage = !command.stage.empty();
  const std::uint32_t first = ended.front().stage;
  if (is_one_stage && !state_.find(command.job)->spec.stages[first].settings.keep_going) {
    fail_stage(command.job, first, command.at);
  } else {
    end_stages(command.job, std::move(ended), command.at);
  }
  settle(command.job, command.at);
  tell(Kind::job_changed, command.job);
  trim_ended_jobs();
}

// Ends the stages whose condition is not met by those that do not run again. The named one and
// those of which a part has succeeded go on in any case.
void RegistryApply::review_stages(const JobId& id, const std::string& named, WallTime at) {
  const JobRecord& job = *state_.find(id);
  const std::vector<std::string> names = stages_in_list(named);
  EndedStages ended;
  for (std::uint32_t i = 0; i < job.stages.size(); ++i) {
    if (job.stages[i].outcome != Outcome::open || has_stage_begun(job, i)) continue;
    if (std::ranges::count(names, job.spec.stages[i].name) > 0) continue;
    if (const auto its = end_of_waiting(job, i)) ended.push_back(*its);
  }
  if (!ended.empty()) end_stages(id, std::move(ended), at);
}

std::string RegistryApply::problem_of_dependencies(const JobSpec& spec, std::vector<JobId>& waits,
                                                   bool may_be_forgotten) const {
  for (const std::string& text : spec.settings.after_jobs) {
    const auto dependency = parse_job_dependency(text);
    const JobRecord* job = dependency ? state_.find(dependency->job) : nullptr;
    if (job == nullptr && may_be_forgotten) continue;
    if (job == nullptr) return "after_jobs names " + text + ", and no such job is known";
    if (job->spec.kind != JobKind::batch) {
      return "after_jobs names " + text + ", which is a service and does not end";
    }
    if (!is_terminal(job->state)) {
      waits.push_back(job->spec.id);
    } else if (std::string problem = problem_of_end(dependency->when, *job, skips_work());
               !problem.empty()) {
      return problem;
    }
  }
  return {};
}

void RegistryApply::stop_waiting(const JobId& id) {
  if (state_.find(id)->is_held) change_job(id, [](JobRecord& row) { row.is_held = false; });
  if (state_.find(id)->waits_for.empty()) return;
  change_job(id, [&](JobRecord& row) {
    for (const JobId& other : row.waits_for) {
      const auto waiting = state_.awaited_jobs_.find(other);
      if (waiting != state_.awaited_jobs_.end()) waiting->second.erase(id);
    }
    row.waits_for.clear();
  });
}

// Lets the jobs go on that wait for one that has ended, or ends those that cannot begin.
void RegistryApply::release_waiting(const JobId& id) {
  std::vector<JobId> ended{id};
  while (!ended.empty()) {
    const JobId other = ended.back();
    ended.pop_back();
    const auto waiting = state_.awaited_jobs_.extract(other);
    if (!waiting) continue;
    const WallTime at = state_.find(other)->ended_at;
    for (const JobId& job : waiting.mapped()) {
      std::string problem;
      for (const std::string& text : state_.find(job)->spec.settings.after_jobs) {
        const auto dependency = parse_job_dependency(text);
        const bool is_meant = problem.empty() && dependency && dependency->job == other;
        if (is_meant) problem = problem_of_end(dependency->when, *state_.find(other), skips_work());
      }
      change_job(job, [&](JobRecord& row) {
        std::erase(row.waits_for, other);
        row.message = problem;
        row.is_skipped = skips_work() && !problem.empty();
      });
      if (const JobRecord& row = *state_.find(job); row.is_skipped)
        end_stages(job, interrupted_stages(row, StageKind::cleanup, EndCause::dependency), at);
      if (!problem.empty()) {
        end_job(job, JobState::failed, at);
        ended.push_back(job);
      }
      tell(Kind::job_changed, job);
    }
  }
}

}  // namespace cluster
