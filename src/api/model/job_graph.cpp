#include "api/model/job_graph.hpp"

#include <map>
#include <string>
#include <string_view>

#include "api/model/failure_hook.hpp"

namespace cluster {
namespace {

using StageLinks = std::vector<std::vector<std::size_t>>;

std::vector<bool> stages_reached(const StageLinks& links, std::vector<std::size_t> open) {
  std::vector<bool> is_reached(links.size());
  while (!open.empty()) {
    const std::size_t stage = open.back();
    open.pop_back();
    if (is_reached[stage]) continue;
    is_reached[stage] = true;
    open.insert(open.end(), links[stage].begin(), links[stage].end());
  }
  return is_reached;
}

}  // namespace

StageKind kind_by_condition(const StageSpec& stage) {
  if (stage.settings.when == StageCondition::failed) return StageKind::handler;
  return stage.settings.when == StageCondition::ended ? StageKind::cleanup : StageKind::work;
}

std::vector<StageKind> stage_kinds(const JobRecord& job) {
  const std::vector<StageSpec>& specs = job.spec.stages;
  std::vector<StageKind> kinds(job.stages.size());
  std::vector<std::size_t> handlers;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    kinds[i] = kind_by_condition(specs[i]);
    // A hook that comes after all other stages has no followers.
    if (kinds[i] == StageKind::handler && specs[i].after.size() + 1 != specs.size())
      handlers.push_back(i);
  }
  if (handlers.empty()) return kinds;
  std::map<std::string_view, std::vector<std::size_t>> followers;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    for (const std::string& name : specs[i].after) followers[name].push_back(i);
  }
  while (!handlers.empty()) {
    const std::size_t handler = handlers.back();
    handlers.pop_back();
    if (job.stages[handler].outcome == StageRecord::Outcome::skipped) continue;
    for (const std::size_t follower : followers[specs[handler].name]) {
      if (kinds[follower] != StageKind::work) continue;
      kinds[follower] = StageKind::handler;
      handlers.push_back(follower);
    }
  }
  return kinds;
}

bool is_failure_hook(const StageSpec& stage) {
  return stage.name == failure_hook_stage && stage.settings.when == StageCondition::failed;
}

bool fails_its_job(const StageRecord& stage) {
  if (stage.cause == StageRecord::Cause::none) return stage.outcome == StageRecord::Outcome::failed;
  return stage.cause == StageRecord::Cause::failure ||
         stage.cause == StageRecord::Cause::time_limit;
}

const StageSpec* cleanup_before_retry(const JobRecord& job) {
  if (!is_terminal(job.state)) return nullptr;
  const std::vector<StageSpec>& specs = job.spec.stages;
  const std::vector<StageKind> kinds = stage_kinds(job);
  std::vector<std::size_t> cleanups;
  std::map<std::string_view, std::size_t> numbers;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    numbers.emplace(specs[i].name, i);
    // A handler may undo work just as well.
    if (kinds[i] != StageKind::work && job.stages[i].began_at != WallTime{}) cleanups.push_back(i);
  }
  if (cleanups.empty()) return nullptr;
  StageLinks earlier(kinds.size()), later(kinds.size());
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    for (const std::string& name : specs[i].after) {
      const auto before = numbers.find(name);
      if (before == numbers.end()) continue;
      earlier[i].push_back(before->second);
      later[before->second].push_back(i);
    }
  }
  const std::vector<bool> precedes = stages_reached(earlier, cleanups);
  const std::vector<bool> follows = stages_reached(later, cleanups);
  bool keeps_work = false, repeats_work = false;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    if (kinds[i] != StageKind::work || is_unneeded(job.stages[i])) continue;
    job.tasks[i].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      const bool has_succeeded = task.state == JobTask::State::succeeded;
      keeps_work |= has_succeeded;
      repeats_work |= !has_succeeded && (precedes[i] || !follows[i]);
    });
  }
  return keeps_work && repeats_work ? &specs[cleanups.front()] : nullptr;
}

bool meets_condition(const JobRecord& ended, StageCondition when) {
  if (when == StageCondition::failed) return has_failed(ended);
  return when == StageCondition::ended || ended.state == JobState::succeeded;
}

}  // namespace cluster
