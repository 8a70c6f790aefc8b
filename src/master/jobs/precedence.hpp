// The order in which waiting tasks get room. Among equals, the shares of their roles decide. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "api/model/importance.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// The highest comes first. The default is that of a batch without a class or priority.
struct Precedence {
  TaskClass task_class = TaskClass::batch;
  bool is_classless_service = false;  // It runs as production, so no batch's priority outranks it.
  std::uint32_t priority = 0;
  bool is_service = false;

  friend auto operator<=>(const Precedence&, const Precedence&) = default;
};

inline Precedence precedence_of(const JobSpec& job, std::size_t stage) {
  const Importance importance = importance_of_waiting(job.stages[stage]);
  return {.task_class = importance.task_class,
          .is_classless_service = preempts_by_default(job, stage),
          .priority = importance.priority,
          .is_service = job.kind == JobKind::service};
}

// Returns what is left of a team's precedence towards other teams (state/team_importance.hpp).
Precedence between_teams(const Precedence&);
// Compares the precedences of two roles, as far as they count against each other. `State` is the
// state or a view of it.
template <class State>
std::strong_ordering compare_precedence(const State&, const Precedence&, std::string_view role,
                                        const Precedence& other, std::string_view other_role);

}  // namespace cluster::jobs
