#include "api/model/job_graph.hpp"

#include <map>
#include <string>
#include <string_view>

#include "api/model/failure_hook.hpp"

namespace cluster {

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

bool meets_condition(const JobRecord& ended, StageCondition when) {
  if (when == StageCondition::failed) return has_failed(ended);
  return when == StageCondition::ended || ended.state == JobState::succeeded;
}

}  // namespace cluster
