// Makes an ended batch active again. Its results stay unless their stage is named, or comes after
// one that runs again.
//
// Since format 12, a retry may replace the spec and choose tasks. The unsuccessful tasks that it
// leaves out are not wanted until the next retry, and keep their stage from succeeding.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/model/format.hpp"
#include "api/model/job_graph.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"

namespace cluster {
namespace {

bool has_same_condition(const StageSpec& a, const StageSpec& b) {
  return a.after == b.after && a.settings.when == b.settings.when &&
         a.settings.run_if == b.settings.run_if;
}

// Records and files refer to tasks by their position, and belong to the role of their stage.
std::string problem_of_correction(const JobSpec& stored, const JobSpec& spec) {
  if (spec.id != stored.id || spec.name != stored.name || spec.kind != stored.kind ||
      spec.settings.after_jobs != stored.settings.after_jobs)
    return "a retry cannot change the job's id, name, kind or after_jobs";
  const auto differs = [](const std::string& what, const std::string& was, const std::string& is) {
    return "a retry cannot change " + what + " from " + was + " to " + is +
           "; keep it, or submit a new job";
  };
  if (spec.stages.size() != stored.stages.size()) {
    return differs("the number of stages", std::to_string(stored.stages.size()),
                   std::to_string(spec.stages.size()));
  }
  for (std::size_t i = 0; i < spec.stages.size(); ++i) {
    const StageSpec &was = stored.stages[i], &is = spec.stages[i];
    if (is.name != was.name)
      return differs("the name of stage " + std::to_string(i + 1), was.name, is.name);
    if (role_of(is) != role_of(was))
      return differs("the role of stage " + is.name, role_of(was), role_of(is));
    if (is.instances != was.instances) {
      return differs("the number of tasks of stage " + is.name, std::to_string(was.instances),
                     std::to_string(is.instances));
    }
  }
  return {};
}

// The end of a task that does not run again must still mean what the new spec says.
std::string problem_of_kept_ends(const JobSpec& stored, const JobRecord& job) {
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    const StageSpec &was = stored.stages[i], &is = job.spec.stages[i];
    const TaskSettings &before = was.settings, &now = is.settings;
    std::string changed;
    if (!has_same_condition(was, is)) changed = "after, when or run_if";
    if (now.outputs.empty() != before.outputs.empty()) changed = "outputs";
    if (now.array != before.array || now.inputs.size() != before.inputs.size()) changed = "inputs";
    if (changed.empty() && now.inputs == before.inputs) continue;
    for (std::uint32_t index = 0; index < job.tasks[i].size(); ++index) {
      if (job.tasks[i][index].state == JobTask::State::waiting) continue;
      if (changed.empty() && input_of(is, index) == input_of(was, index)) continue;
      return "task " + std::to_string(index) + " of stage " + is.name +
             " would not run again, but its " + (changed.empty() ? "input" : changed) +
             " changed; name that stage to run all of it again (--stage)";
    }
  }
  return {};
}

bool are_tasks_of(const JobRecord& job, const std::vector<ChosenTasks>& chosen) {
  using Place = std::pair<std::uint32_t, std::uint64_t>;
  Place end;
  for (const ChosenTasks& some : chosen) {
    if (some.count == 0 || some.stage >= job.tasks.size() || Place(some.stage, some.first) < end)
      return false;
    end = {some.stage, std::uint64_t{some.first} + some.count};
    if (end.second > job.tasks[some.stage].size()) return false;
  }
  return true;
}

// Calls `use(count, task, is_chosen)` for equal tasks in a row, in the order of the stage's tasks.
void for_each_choice(const JobRecord& job, std::uint32_t stage, const RerunJob& command, auto use) {
  const auto& all = command.chosen;
  auto next = std::ranges::lower_bound(all, stage, {}, &ChosenTasks::stage);
  job.tasks[stage].for_each_run([&](std::size_t at, std::size_t count, const JobTask& task) {
    const std::size_t end = at + count;
    while (at < end && next != all.end() && next->stage == stage) {
      const bool is_chosen = at >= next->first;
      const std::size_t edge = std::size_t{next->first} + (is_chosen ? next->count : 0);
      use(std::min(edge, end) - at, task, is_chosen);
      at = std::min(edge, end);
      if (is_chosen && at == edge) ++next;
    }
    if (at < end) use(end - at, task, all.empty());
  });
}

bool is_named_by(const RerunJob& command, const StageSpec& stage) {
  return std::ranges::count(stages_in_list(command.stage), stage.name) > 0;
}

bool has_task_to_retry(const JobRecord& job, std::uint32_t stage, const RerunJob& command) {
  const bool is_named = is_named_by(command, job.spec.stages[stage]);
  if (!is_named && is_unneeded(job.stages[stage])) return false;
  bool is_found = false;
  for_each_choice(job, stage, command, [&](std::size_t, const JobTask& task, bool is_chosen) {
    is_found |= is_chosen && (is_named || task.state != JobTask::State::succeeded);
  });
  return is_found;
}

JobTask left_out_of(const RerunJob& command, JobTask task) {
  task.retired_at = std::max(command.at, WallTime(WallTime::duration(1)));
  return task;
}

void reopen_stage(JobRecord& job, std::uint32_t stage, const RerunJob& command, bool is_whole) {
  const bool is_named = is_named_by(command, job.spec.stages[stage]);
  JobTasks tasks;
  for_each_choice(job, stage, command, [&](std::size_t count, const JobTask& task, bool is_chosen) {
    const bool has_succeeded = task.state == JobTask::State::succeeded;
    if (is_whole || (is_chosen && (is_named || !has_succeeded))) {
      tasks.append(count, {.attempt = task.attempt, .task = task.task});
    } else {
      tasks.append(count, has_succeeded ? task : left_out_of(command, task));
    }
  });
  job.tasks[stage] = std::move(tasks);
  job.stages[stage] = {};
}

// The stage counts as stopped unless it has failed itself, because the retry may repair the failure
// that interrupted it.
void leave_out_stage(JobRecord& job, std::uint32_t stage, const RerunJob& command) {
  using End = StageRecord::Outcome;
  StageRecord& record = job.stages[stage];
  bool is_at_fault = record.outcome == End::failed && record.cause == StageRecord::Cause::none;
  bool has_begun = record.began_at != WallTime{};
  JobTasks tasks;
  job.tasks[stage].for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
    is_at_fault |= task.state == JobTask::State::failed;
    has_begun |= task.state != JobTask::State::waiting;
    tasks.append(count, task.state == JobTask::State::failed ? left_out_of(command, task) : task);
  });
  job.tasks[stage] = std::move(tasks);
  record.cause = is_at_fault ? StageRecord::Cause::none : StageRecord::Cause::stop;
  if (record.outcome != End::open) return;
  record.outcome = has_begun ? End::failed : End::skipped;
  record.ended_at = command.at;
}

}  // namespace

void RegistryApply::on(const RetryJob& command) {
  retry({.job = command.job, .stage = command.stage, .at = command.at});
}

void RegistryApply::on(const RerunJob& command) {
  if (state_.format_ >= registry::format_of_batch_changes) return retry(command);
  refuse({.job = command.job}, "the masters are being upgraded");
}

void RegistryApply::retry(const RerunJob& command) {
  std::string problem = problem_of_retry(command);
  if (!problem.empty()) return refuse({.job = command.job}, std::move(problem));
  const JobRecord& stored = *state_.find(command.job);
  JobRecord job = stored;
  job.stages.resize(job.tasks.size());
  if (command.spec) job.spec = *command.spec;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    // A stage that was skipped may meet its corrected condition.
    if (!has_same_condition(stored.spec.stages[i], job.spec.stages[i])) job.stages[i] = {};
  }
  job.waits_for.clear();
  problem = problem_of_dependencies(job.spec, job.waits_for, true);
  if (problem.empty()) problem = reset_stages(job, command);
  if (problem.empty() && command.spec) problem = problem_of_kept_ends(stored.spec, job);
  if (!problem.empty()) return refuse({.job = command.job}, std::move(problem));

  state_.ended_jobs_.erase({job.ended_at, command.job});
  registry::subtract(state_.digest_, registry::rows_of(stored));
  tables_.jobs.erase(command.job);
  job.state = JobState::active;
  job.ended_at = {};
  job.ended_revision = 0;
  job.message.clear();
  job.is_stopped = job.is_skipped = false;
  job.retried_at = command.at;
  job.revision = at_.value();
  registry::add(state_.digest_, registry::rows_of(job));
  index(state_, tables_.jobs.insert(std::move(job)));
  tell(Kind::job_submitted, command.job);
  review_stages(command.job, command.stage, command.at);
  settle(command.job, command.at);
}

std::string RegistryApply::problem_of_retry(const RerunJob& command) const {
  const JobRecord* job = state_.find(command.job);
  if (job == nullptr) return "no such job is known";
  if (job->spec.kind != JobKind::batch) return "only a batch can be retried; this is a service";
  if (!is_terminal(job->state)) return "the job has not ended; stop it first, or wait";
  if (!has_format_9()) return "the masters are being upgraded";
  if (command.spec) {
    std::string problem = problem_of_applied(*command.spec, state_.format_);
    if (problem.empty()) problem = problem_of_correction(job->spec, *command.spec);
    if (!problem.empty()) return problem;
  }
  if (!are_tasks_of(*job, command.chosen))
    return "the chosen tasks must exist, and be listed once and in order";
  if (command.stage.empty()) {
    return job->state == JobState::succeeded
               ? "the job has succeeded; name the stage that is to run again"
               : "";
  }
  const bool has_lists = state_.format_ >= registry::format_of_safe_defaults;
  for (const std::string& name :
       has_lists ? stages_in_list(command.stage) : std::vector{command.stage}) {
    if (std::ranges::count(job->spec.stages, name, &StageSpec::name) == 0)
      return "the job has no stage " + name;
  }
  return {};
}

// Lets the chosen tasks run again, with all stages that follow them.
std::string RegistryApply::reset_stages(JobRecord& job, const RerunJob& command) const {
  const std::vector<ClusterState::StageCounts> graph = counts_of(job).stages;
  std::vector<bool> is_again(graph.size()), is_unfinished(graph.size());
  std::vector<std::uint32_t> open;
  for (std::uint32_t i = 0; i < graph.size(); ++i) {
    is_unfinished[i] = graph[i].open + graph[i].failed > 0 && !is_unneeded(job.stages[i]);
    if (has_task_to_retry(job, i, command)) open.push_back(i);
  }
  if (open.empty() && !command.chosen.empty())
    return "the chosen tasks have succeeded or were not needed; name their stage to run them "
           "(--stage)";
  while (!open.empty()) {
    const std::uint32_t number = open.back();
    open.pop_back();
    if (is_again[number]) continue;
    is_again[number] = true;
    open.insert(open.end(), graph[number].followers.begin(), graph[number].followers.end());
  }
  for (std::uint32_t i = 0; i < graph.size(); ++i) {
    const StageSpec& spec = job.spec.stages[i];
    // Outputs that were lost too often may be computed again.
    if (has_format_10() && !spec.settings.outputs.empty() && !graph[i].followers.empty()) {
      for (std::size_t index = 0; index < job.tasks[i].size(); ++index) {
        job.tasks[i].change(index, [](JobTask& task) { task.lost_runs = 0; });
      }
    }
    if (is_again[i]) {
      const bool is_outdated =
          std::ranges::any_of(graph[i].before, [&](std::uint32_t one) { return is_again[one]; });
      const bool needs_success = spec.settings.when == StageCondition::succeeded ||
                                 spec.settings.when == StageCondition::none_failed;
      for (const std::uint32_t before : graph[i].before) {
        if (is_outdated || !needs_success || !is_unfinished[before]) continue;
        return "stage " + spec.name + " comes after stage " + job.spec.stages[before].name +
               ", which has not succeeded; choose the tasks of that one";
      }
      // A gang needs all members.
      reopen_stage(job, i, command, is_outdated || (has_format_10() && is_batch_gang(job, i)));
    } else if (is_unfinished[i]) {
      leave_out_stage(job, i, command);
    } else if (job.stages[i].outcome != Outcome::skipped) {
      // It may have failed with others, and its tasks succeeded before they could be stopped.
      job.stages[i].outcome = Outcome::succeeded;
      job.stages[i].cause = EndCause::none;
    }
  }
  return {};
}

}  // namespace cluster
