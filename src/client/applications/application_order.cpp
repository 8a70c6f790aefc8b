#include "client/applications/application_order.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.hpp"

namespace cluster::calls {

StartVerdict start_verdict(const ApplicationJob& job, const JobPhases& phases) {
  StartVerdict verdict;
  for (const ApplicationDependency& dependency : job.after) {
    CLUSTER_CHECK(phases.contains(dependency.name), "dependencies are jobs", dependency.name);
    const JobPhase phase = phases.at(dependency.name);
    const bool has_failed = phase == JobPhase::failed || phase == JobPhase::skipped;
    if (has_failed && dependency.is_required)
      return {.may_start = false, .failed_dependency = dependency.name};
    const bool is_met =
        phase == JobPhase::done ||
        (phase == JobPhase::running && dependency.condition == DependencyCondition::started);
    if (!is_met && !has_failed) verdict.may_start = false;
  }
  return verdict;
}

bool is_awaited(const ApplicationSpec& spec, const std::string& name,
                std::optional<DependencyCondition> condition) {
  return std::ranges::any_of(spec.jobs, [&](const ApplicationJob& job) {
    const auto found = std::ranges::find(job.after, name, &ApplicationDependency::name);
    return found != job.after.end() && found->condition != DependencyCondition::started &&
           found->condition == condition.value_or(found->condition);
  });
}

Result<void> check_order(const std::vector<ApplicationJob>& jobs) {
  JobPhases phases;
  for (const ApplicationJob& job : jobs) {
    if (phases.emplace(job.spec.name, JobPhase::waiting).second) continue;
    return Error{Errc::invalid_argument, "two jobs have the name " + job.spec.name};
  }
  std::vector<const ApplicationJob*> rest;
  for (const ApplicationJob& job : jobs) {
    rest.push_back(&job);
    for (const ApplicationDependency& dependency : job.after) {
      if (phases.contains(dependency.name)) continue;
      return Error{Errc::invalid_argument,
                   fmt::format("{} depends on {}, which is no job of the application",
                               job.spec.name, dependency.name)};
    }
  }
  const auto finish = [&](const ApplicationJob* job) {
    const bool may_start = start_verdict(*job, phases).may_start;
    if (may_start) phases[job->spec.name] = JobPhase::done;
    return may_start;
  };
  while (std::erase_if(rest, finish) > 0) {
  }
  if (rest.empty()) return {};
  std::string names;
  for (const ApplicationJob* job : rest) names += (names.empty() ? "" : ", ") + job->spec.name;
  return Error{Errc::invalid_argument,
               "a cycle of dependencies keeps these jobs from starting: " + names};
}

}  // namespace cluster::calls
