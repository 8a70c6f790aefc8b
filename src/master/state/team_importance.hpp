// Confines classes and priorities to a team (docs/operations/quotas-and-priorities.md). Pure.
//
// Towards other roles, a team's tasks have no priority, and wait as if they had no class above
// `batch`. A running task keeps the protection of its class.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "api/model/importance.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/teams.hpp"

namespace cluster::registry {

// Returns the team to which the role's importance is confined; "" if it counts everywhere.
template <class Tables>
std::string confining_team(const Tables& tables, std::string_view role) {
  const std::string team = team_of_role(tables, role);
  return team.empty() || documents::teams.find(tables, team).or_empty().outranks_others ? "" : team;
}

// True if the classes and priorities of `role` count against the tasks of `other`.
template <class Tables>
bool importance_reaches(const Tables& tables, std::string_view role, std::string_view other) {
  if (role == other) return true;
  const std::string team = confining_team(tables, role);
  return team.empty() || team == team_of_role(tables, other);
}

inline const ClusterState::Tables& tables_of(const ClusterState& state) { return state.tables(); }
inline const ClusterView& tables_of(const ClusterView& view) { return view; }

// These return the importance of a waiting and of a running task, as the role `other` sees it.
// `State` is the state or a view of it.
template <class State>
Importance waiting_importance_for(const State& state, const StageSpec& stage,
                                  std::string_view other) {
  const Importance own = importance_of_waiting(stage);
  const Importance plain{.task_class = std::min(own.task_class, TaskClass::batch)};
  return own == plain || importance_reaches(tables_of(state), role_of(stage), other) ? own : plain;
}
template <class State>
Importance running_importance_for(const State& state, Importance own, std::string_view role,
                                  std::string_view other) {
  if (own.priority > 0 && !importance_reaches(tables_of(state), role, other)) own.priority = 0;
  return own;
}

// Like `may_preempt`, for a running task of this role.
template <class State>
bool may_preempt_in(const State& state, const JobSpec& job, std::size_t stage,
                    const Importance& running, std::string_view role) {
  const StageSpec& spec = job.stages[stage];
  const Importance seen = running_importance_for(state, running, role, role_of(spec));
  return may_preempt(job, stage, seen) && seen < waiting_importance_for(state, spec, role);
}

}  // namespace cluster::registry
