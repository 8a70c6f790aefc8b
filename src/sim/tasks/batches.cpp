#include "sim/tasks/batches.hpp"

#include <algorithm>
#include <string_view>

namespace cluster::sim {
namespace {

using Outcome = StageRecord::Outcome;
using TaskIs = JobTask::State;

constexpr const char* retried_failure = "exit 1";

StageSpec any_stage(Random& random, std::string name, std::vector<std::string> after,
                    StageCondition when = StageCondition::succeeded) {
  StageSpec stage;
  stage.name = std::move(name);
  stage.after = std::move(after);
  stage.command.argv = {"run"};
  stage.resources = Resources::parse("cpus:0.1;mem:10").value();
  stage.attempts_max = 1 + static_cast<std::uint32_t>(random.below(3));
  stage.kill_grace = std::chrono::milliseconds(100);
  stage.settings.when = when;
  if (random.chance(1, 3)) stage.settings.retry_on = {retried_failure};
  return stage;
}

std::size_t stage_named(const JobSpec& job, const std::string& name) {
  const auto found = std::ranges::find(job.stages, name, &StageSpec::name);
  return static_cast<std::size_t>(found - job.stages.begin());
}

std::uint32_t count_of(const JobRecord& job, std::size_t stage, TaskIs state) {
  std::uint32_t count = 0;
  for (const JobTask& task : job.tasks[stage]) count += task.state == state ? 1 : 0;
  return count;
}

// Says whether a stage lets a later one begin, as far as the condition is about this one alone.
bool allows(const JobRecord& job, std::size_t stage, StageCondition when) {
  if (when == StageCondition::succeeded) {
    return count_of(job, stage, TaskIs::succeeded) == job.tasks[stage].size();
  }
  return job.stages[stage].outcome != Outcome::open && count_of(job, stage, TaskIs::launched) == 0;
}

bool is_condition_met(const JobRecord& job, const StageSpec& stage) {
  const StageCondition when = stage.settings.when;
  bool has_failure = false;
  for (const std::string& name : stage.after) {
    const std::size_t before = stage_named(job.spec, name);
    if (!allows(job, before, when)) return false;
    has_failure = has_failure || job.stages[before].outcome == Outcome::failed;
  }
  if (when == StageCondition::failed && !has_failure) return false;
  for (const auto& [name, wanted] : stage.settings.run_if) {
    std::string_view result = job.tasks[stage_named(job.spec, name)].front().output->result.view();
    result = result.substr(0, result.find_last_not_of(" \t\r\n") + 1);
    if (result != wanted) return false;
  }
  return true;
}

// True if a task has failed for good that stops the others.
bool has_fatal_failure(const JobRecord& job) {
  for (std::size_t i = 0; i < job.spec.stages.size(); ++i) {
    const bool stops_others = !job.spec.stages[i].settings.keep_going;
    // A task that a retry has left out had failed before it.
    const auto is_fatal = [](const JobTask& task) {
      return task.state == TaskIs::failed && is_wanted(task);
    };
    if (stops_others && std::ranges::any_of(job.tasks[i], is_fatal)) return true;
  }
  return false;
}

bool comes_after_handler(const JobSpec& job, const StageSpec& stage) {
  return std::ranges::any_of(stage.after, [&](const std::string& name) {
    const StageSpec& before = job.stages[stage_named(job, name)];
    if (before.settings.when == StageCondition::ended) return false;
    return before.settings.when == StageCondition::failed || comes_after_handler(job, before);
  });
}

// Checks a stage of an ended batch that was interrupted or skipped. No simulated user skips a
// clean-up, but a schedule ends one that `has_outlived_stop` and still blocks the next run.
std::string problem_of_interruption(const JobRecord& job, std::size_t number,
                                    bool has_outlived_stop) {
  const StageRecord& stage = job.stages[number];
  const StageSpec& spec = job.spec.stages[number];
  if (stage.outcome == Outcome::open && job.is_stopped) return " has not";
  if (stage.cause == StageRecord::Cause::none) return {};
  const auto has_begun = [](const StageRecord& one) { return one.began_at != WallTime{}; };
  const bool has_run = has_begun(stage) || count_of(job, number, TaskIs::waiting) < spec.instances;
  if (stage.outcome != (has_run ? Outcome::failed : Outcome::skipped))
    return has_run ? " was skipped although it began" : " has failed although it never began";
  if (!spec.settings.run_if.empty()) return {};
  const bool is_replaced = has_outlived_stop && stage.cause == StageRecord::Cause::stop &&
                           job.message == "replaced by the next run";
  if (spec.settings.when == StageCondition::ended && !is_replaced &&
      std::ranges::any_of(job.stages, has_begun))
    return " has not cleaned up";
  const bool is_for_failure =
      spec.settings.when == StageCondition::failed || comes_after_handler(job.spec, spec);
  if (is_for_failure && stage.cause == StageRecord::Cause::failure && is_condition_met(job, spec))
    return " has not handled the failure";
  return {};
}

std::string name_of_instance(const JobRecord& job, const JobRef& ref) {
  return "task " + std::to_string(ref.index) + " of stage " + job.spec.stages[ref.stage].name +
         " of batch " + job.spec.id.value();
}

}  // namespace

JobSpec any_batch(Random& random, JobId id) {
  JobSpec job{.id = std::move(id), .name = {}, .kind = JobKind::batch, .stages = {}};
  StageSpec load = any_stage(random, "load", {});
  if (random.chance(1, 2)) {
    load.settings.inputs = {"a.csv", "b.csv", "c.csv"};
  } else {
    load.settings.array = "1-5:2";
  }
  load.instances = 3;
  load.settings.keep_going = random.chance(1, 2);
  load.settings.running_max = static_cast<std::uint32_t>(random.below(3));
  job.stages.push_back(std::move(load));

  std::vector<std::string> all = {"load"};
  const auto add = [&](StageSpec stage) {
    all.push_back(stage.name);
    job.stages.push_back(std::move(stage));
  };
  if (random.chance(1, 2)) add(any_stage(random, "check", {}));
  if (random.chance(2, 3)) {
    StageSpec work = any_stage(random, "work", all);
    work.instances = 1 + static_cast<std::uint32_t>(random.below(2));
    if (all.back() == "check" && random.chance(1, 2)) work.settings.run_if = {{"check", "yes"}};
    add(std::move(work));
  }
  const std::vector<std::string> main = all;
  if (random.chance(1, 2)) add(any_stage(random, "undo", main, StageCondition::failed));
  if (all.back() == "undo") {
    StageSpec follower = job.stages.back();
    follower.name = "tell";
    follower.after = {"undo"};
    follower.settings.when = StageCondition::succeeded;
    add(std::move(follower));
  }
  if (random.chance(1, 2)) add(any_stage(random, "report", all, StageCondition::ended));
  return job;
}

RerunJob any_rerun(Random& random, const JobRecord& job, const std::string& stage, WallTime now) {
  RerunJob rerun{.job = job.spec.id, .stage = stage, .at = now};
  const bool chooses = random.chance(2, 3);
  for (std::uint32_t i = 0; chooses && i < job.tasks.size(); ++i) {
    for (std::uint32_t index = 0; index < job.tasks[i].size(); ++index) {
      if (random.chance(1, 2)) rerun.chosen.push_back({.stage = i, .first = index, .count = 1});
    }
  }
  if (random.chance(1, 2)) return rerun;
  rerun.spec = job.spec;
  for (StageSpec& one : rerun.spec->stages)
    one.resources.set("mem", Scalar::whole(random.chance(1, 2) ? 10 : 20));
  return rerun;
}

std::string BatchRules::problem_of(const std::vector<ClusterEvent>& events,
                                   const ClusterState& state) {
  using Kind = ClusterEvent::Kind;
  // A stop may change neither the tasks of a batch nor its stages.
  const bool is_by_hand = std::ranges::none_of(events, [](const ClusterEvent& event) {
    return event.kind == Kind::task_ended || event.kind == Kind::instances_changed;
  });
  for (const ClusterEvent& event : events) {
    const JobRecord* job = event.job ? state.find(event.job) : nullptr;
    if (event.job && job == nullptr) batches_.erase(event.job);
    if (job == nullptr || job->stages.empty()) continue;
    std::string problem;
    const TaskRecord* task = state.find(event.task);
    if (event.kind == Kind::task_launched && task != nullptr) {
      problem = problem_of_launch(*job, *task->job);
      // A resumed task has begun earlier, and a hold lets such tasks finish.
      if (job->is_held && event.message != launch_is_resumed)
        problem = name_of_instance(*job, *task->job) + " begins, although the batch is held";
    } else if (event.kind == Kind::task_ended && task != nullptr) {
      problem = problem_of_end(*job, *task);
    } else if (event.kind == Kind::job_changed) {
      if (is_by_hand && job->state != JobState::active) batches_[event.job].is_stopped = true;
      for (std::size_t i = 0; job->is_stopped && i < job->stages.size(); ++i) {
        if (job->stages[i].outcome == Outcome::open) batches_[event.job].cleaning.insert(i);
      }
      if (is_terminal(job->state)) problem = problem_of_ended(*job);
    }
    if (!problem.empty()) return problem;
  }
  return {};
}

std::string BatchRules::problem_of_launch(const JobRecord& job, const JobRef& ref) {
  const StageSpec& stage = job.spec.stages[ref.stage];
  const std::string begins = name_of_instance(job, ref) + " begins, ";
  const auto known = batches_.find(job.spec.id);
  const bool is_named = known != batches_.end() && known->second.named.contains(ref.stage);
  if (!is_named && !is_condition_met(job, stage)) {
    return begins + "but its stage's condition does not hold";
  }
  if (job.is_stopped && stage.settings.when != StageCondition::ended) {
    return begins + "although the batch was stopped";
  }
  if (stage.settings.when == StageCondition::succeeded && has_fatal_failure(job) &&
      !comes_after_handler(job.spec, stage)) {
    return begins + "although another task has failed for good";
  }
  if (!is_wanted(job.tasks[ref.stage][ref.index])) return begins + "although it was left out";
  const std::uint32_t most = stage.settings.running_max;
  if (most > 0 && count_of(job, ref.stage, TaskIs::launched) > most) {
    return begins + "and more run than running_max allows";
  }
  Batch& batch = batches_[job.spec.id];
  const bool is_repeated = batch.succeeded.erase({ref.stage, ref.index}) > 0;
  // A gang restarts with all its members.
  if (!is_repeated || stage.settings.gang || batch.repeated.contains(ref.stage)) return {};
  return begins + "although it has succeeded before";
}

std::string BatchRules::problem_of_end(const JobRecord& job, const TaskRecord& record) {
  const JobRef& ref = *record.job;
  const JobTask& task = job.tasks[ref.stage][ref.index];
  if (task.state == TaskIs::succeeded) {
    batches_[job.spec.id].succeeded.emplace(ref.stage, ref.index);
  }
  const TaskStatus& end = record.status;
  // The exit code of an evicted task may be its answer to the signal.
  if (end.reason == "evicted") {
    if (task.state != TaskIs::failed) return {};
    return name_of_instance(job, ref) + " has failed for good because it was evicted";
  }
  const bool is_final = !job.spec.stages[ref.stage].settings.retry_on.empty() &&
                        end.state == TaskState::failed && end.exit && end.exit->code > 1;
  const bool goes_on = job.state == JobState::active && task.state == TaskIs::waiting &&
                       job.stages[ref.stage].outcome == Outcome::open;
  if (!is_final || !goes_on) return {};
  return name_of_instance(job, ref) + " will run again after exit code " +
         std::to_string(end.exit->code) + ", which is not in retry_on";
}

std::string BatchRules::problem_of_ended(const JobRecord& job) const {
  const std::string name = "batch " + job.spec.id.value();
  const auto known = batches_.find(job.spec.id);
  const bool is_stopped = known != batches_.end() && known->second.is_stopped;
  bool has_failed = false;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const std::string stage = ", and stage " + job.spec.stages[i].name;
    if (count_of(job, i, TaskIs::launched) > 0) return name + " has ended" + stage + " still runs";
    if (job.stages[i].outcome == Outcome::open && !is_stopped) {
      return name + " has ended" + stage + " has not";
    }
    const bool was_cleaning = known != batches_.end() && known->second.cleaning.contains(i);
    if (const std::string problem = problem_of_interruption(job, i, was_cleaning); !problem.empty())
      return name + " has ended" + stage + problem;
    const StageRecord::Cause cause = job.stages[i].cause;
    // A retry may repair the failure, and leave out a stage that it had prevented.
    const bool is_left_out = cause == StageRecord::Cause::failure && job.retried_at != WallTime{};
    has_failed = has_failed || is_left_out || cause == StageRecord::Cause::time_limit ||
                 (job.stages[i].outcome == Outcome::failed && cause != StageRecord::Cause::stop);
  }
  if ((has_failed || job.is_skipped) == (job.state == JobState::failed)) return {};
  return name + " has " + std::string(to_string(job.state)) + ", and " +
         (has_failed ? "a stage has failed" : "no stage has failed");
}

void BatchRules::on_retry(const JobRecord& job, const std::string& stage) {
  Batch& batch = batches_[job.spec.id];
  batch.is_stopped = false;
  batch.cleaning.clear();
  std::set<std::size_t> again;  // At least some of their tasks.
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const Outcome outcome = job.stages[i].outcome;
    if (outcome != Outcome::succeeded && !is_unneeded(job.stages[i])) again.insert(i);
    if (job.spec.stages[i].name == stage) {
      again.insert(i);
      batch.repeated.insert(i);
      batch.named.insert(i);
    }
  }
  // Later stages have new inputs. They may stand before them in the list.
  for (std::size_t before = 0; before != again.size();) {
    before = again.size();
    for (std::size_t i = 0; i < job.stages.size(); ++i) {
      const bool follows = std::ranges::any_of(job.spec.stages[i].after, [&](const auto& name) {
        return again.contains(stage_named(job.spec, name));
      });
      if (!follows) continue;
      again.insert(i);
      batch.repeated.insert(i);
    }
  }
}

}  // namespace cluster::sim
