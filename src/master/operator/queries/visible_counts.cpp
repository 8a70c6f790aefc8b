#include "master/operator/queries/visible_counts.hpp"

#include <algorithm>
#include <set>

#include "cluster/project_names.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/totals.hpp"

namespace cluster::operators {
namespace {

using registry::object_of;

// The jobs of a named project are adjacent. Those of the default project lie between these ranges.
void count_jobs_in(const ClusterState& state, std::string_view project,
                   const registry::CallerRights& rights, VisibleCounts& counts) {
  const auto first_from = [&](std::string_view name, char next) {
    return state.jobs().lower_bound(JobId(std::string(name) + next));
  };
  auto at = project.empty() ? state.jobs().begin() : first_from(project, project_separator);
  while (at != state.jobs().end()) {
    const JobRecord& job = at->second;
    if (const std::string_view its = project_of_name(job.spec.id.value()); its != project) {
      if (!project.empty()) return;
      at = first_from(its, project_separator + 1);
      continue;
    }
    ++at;
    if (is_terminal(job.state) || !rights.allows(Right::view, object_of(job.spec))) continue;
    ++counts.jobs;
    counts.tasks += static_cast<std::uint32_t>(state.launched_tasks(job.spec.id));
  }
}

}  // namespace

VisibleCounts count_visible(const ClusterState& state, const registry::CallerRights& rights) {
  VisibleCounts counts;
  if (!rights.allows_some(Right::view)) return counts;
  // Everybody who may see anything also sees the agents.
  counts.agents = static_cast<std::uint32_t>(registry::count_registered_agents(state));
  const bool sees_all = rights.allows(Right::view, {});
  std::set<FrameworkId> frameworks;  // Their tasks are not counted with a job.
  for (const auto& [id, framework] : state.frameworks()) {
    const bool is_removed = framework.state == FrameworkRecord::State::removed;
    if (is_removed || !rights.allows(Right::view, object_of(framework))) continue;
    ++counts.frameworks;
    if (id != jobs_framework()) frameworks.insert(id);
  }
  if (sees_all) {
    for (const auto& [its_state, count] : registry::count_jobs_by_state(state)) {
      if (!is_terminal(its_state)) counts.jobs += static_cast<std::uint32_t>(count);
    }
    counts.tasks = static_cast<std::uint32_t>(state.open_tasks());
    return counts;
  }
  std::set<std::string_view> projects;
  for (const registry::OpenJobTotals& group : registry::open_job_totals(state)) {
    if (rights.may_allow_jobs(Right::view, group.project, group.role))
      projects.insert(group.project);
  }
  for (const std::string_view project : projects) count_jobs_in(state, project, rights, counts);
  for (const auto& [owner, held] : state.held_by_owner()) {
    if (frameworks.contains(owner.first)) counts.tasks += static_cast<std::uint32_t>(held.tasks);
  }
  return counts;
}

}  // namespace cluster::operators
