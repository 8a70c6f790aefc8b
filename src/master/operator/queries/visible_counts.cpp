#include "master/operator/queries/visible_counts.hpp"

#include <algorithm>
#include <set>

#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

using registry::object_of;

}  // namespace

VisibleCounts count_visible(const ClusterState& state, const registry::CallerRights& rights) {
  VisibleCounts counts;
  if (!rights.allows_some(Right::view)) return counts;
  // Everybody who may see anything also sees the agents.
  counts.agents =
      static_cast<std::uint32_t>(std::ranges::count_if(state.agents(), [](const auto& item) {
        return item.second.state == AgentRecord::State::registered;
      }));
  const bool sees_all = rights.allows(Right::view, {});
  std::set<FrameworkId> frameworks;  // Their tasks are not counted with a job.
  for (const auto& [id, framework] : state.frameworks()) {
    const bool is_removed = framework.state == FrameworkRecord::State::removed;
    if (is_removed || !rights.allows(Right::view, object_of(framework))) continue;
    ++counts.frameworks;
    if (id != jobs_framework()) frameworks.insert(id);
  }
  for (const auto& [id, job] : state.jobs()) {
    if (is_terminal(job.state) || !rights.allows(Right::view, object_of(job.spec))) continue;
    ++counts.jobs;
    if (!sees_all) counts.tasks += static_cast<std::uint32_t>(state.launched_tasks(id));
  }
  if (sees_all) {
    counts.tasks = static_cast<std::uint32_t>(state.open_tasks());
    return counts;
  }
  if (frameworks.empty()) return counts;
  for (const auto& [id, agent] : state.agents()) {
    const TasksOfAgent* its = state.tasks_of(id);
    if (its == nullptr) continue;
    for (const HeldResources& held : its->held) {
      if (frameworks.contains(held.framework)) counts.tasks += held.tasks;
    }
  }
  return counts;
}

}  // namespace cluster::operators
