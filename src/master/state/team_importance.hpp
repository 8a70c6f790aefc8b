// Confines classes and priorities to a team (docs/operations/quotas-and-priorities.md). Pure.
//
// Towards other roles, a team's tasks have no priority, and wait as if they had no class above
// `batch`. A running task keeps the protection of its class.
#pragma once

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

// These return the importance of a waiting and of a running task, as the role `other` sees it.
Importance waiting_importance_for(const ClusterState&, const StageSpec&, std::string_view other);
Importance running_importance_for(const ClusterState&, Importance, std::string_view role,
                                  std::string_view other);

// Like `may_preempt`, for a running task of this role.
bool may_preempt_in(const ClusterState&, const JobSpec&, std::size_t stage,
                    const Importance& running, std::string_view role);

}  // namespace cluster::registry
