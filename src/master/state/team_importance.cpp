#include "master/state/team_importance.hpp"

#include <algorithm>

namespace cluster::registry {

Importance waiting_importance_for(const ClusterState& state, const StageSpec& stage,
                                  std::string_view other) {
  const Importance own = importance_of_waiting(stage);
  const Importance plain{.task_class = std::min(own.task_class, TaskClass::batch)};
  return own == plain || importance_reaches(state.tables(), role_of(stage), other) ? own : plain;
}

Importance running_importance_for(const ClusterState& state, Importance own, std::string_view role,
                                  std::string_view other) {
  if (own.priority > 0 && !importance_reaches(state.tables(), role, other)) own.priority = 0;
  return own;
}

bool may_preempt_in(const ClusterState& state, const JobSpec& job, std::size_t stage,
                    const Importance& running, std::string_view role) {
  const StageSpec& spec = job.stages[stage];
  const Importance seen = running_importance_for(state, running, role, role_of(spec));
  return may_preempt(job, stage, seen) && seen < waiting_importance_for(state, spec, role);
}

}  // namespace cluster::registry
