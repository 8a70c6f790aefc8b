// Decides the project and the role of a framework, and what follows from them (ADR 0089). Pure.
// Callers must have been identified.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "api/model/access.hpp"
#include "base/task/framework_names.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

struct FrameworkIdentity {
  FrameworkId id{};  // For a new framework it may be empty, or name only the project.
  std::string role{};
};

// Completes what a framework says of itself with the caller's team. The result still has to pass
// `refusal_of_framework`.
Result<FrameworkIdentity> resolve_framework(const ClusterState&, const Caller&, FrameworkIdentity);

// Returns why the caller may not run this framework; "" if it may.
std::string refusal_of_framework(const ClusterState&, const Caller&, const FrameworkIdentity&);

// Returns why the framework's project takes no new work; "" if it does.
std::string problem_of_framework_project(const ClusterState&, const FrameworkId&);
bool is_of_removed_project(const ClusterState&, const FrameworkId&);

bool confines_framework(const ClusterState&, const Caller&, const FrameworkId&);

// Qualifies the names in a task of a project's framework. `reserved` has the stored ids of its
// reserved volumes.
void move_into_project(TaskSpec&, const FrameworkIdentity&, const std::vector<VolumeId>& reserved);

// Returns a framework of the project that is not removed, or whose tasks still run; else null.
// `tables` are those of a state or of a view.
template <class Tables>
const FrameworkRecord* find_working_framework(const Tables& tables, std::string_view project) {
  const std::string prefix = framework_id_in(project);
  for (auto at = tables.frameworks.lower_bound(FrameworkId(prefix));
       at != tables.frameworks.end() && at->first.value().starts_with(prefix); ++at) {
    const auto task = tables.tasks.lower_bound(TaskKey{at->first, TaskId()});
    const bool has_tasks = task != tables.tasks.end() && task->first.framework == at->first;
    if (has_tasks || at->second.state != FrameworkRecord::State::removed) return &at->second;
  }
  return nullptr;
}

}  // namespace cluster::registry
