#include "master/jobs/precedence.hpp"

#include <algorithm>

#include "master/state/team_importance.hpp"

namespace cluster::jobs {

Precedence between_teams(const Precedence& own) {
  return {.task_class = std::min(own.task_class, TaskClass::batch),
          .is_classless_service = own.is_classless_service ||
                                  (own.is_service && own.task_class == TaskClass::production),
          .priority = 0,
          .is_service = own.is_service};
}

template <class State>
std::strong_ordering compare_precedence(const State& state, const Precedence& one,
                                        std::string_view role, const Precedence& other,
                                        std::string_view other_role) {
  const auto seen = [&](const Precedence& own, std::string_view of, std::string_view by) {
    const Precedence plain = between_teams(own);
    return own == plain || registry::importance_reaches(registry::tables_of(state), of, by) ? own
                                                                                            : plain;
  };
  return seen(one, role, other_role) <=> seen(other, other_role, role);
}

template std::strong_ordering compare_precedence(const ClusterState&, const Precedence&,
                                                 std::string_view, const Precedence&,
                                                 std::string_view);
template std::strong_ordering compare_precedence(const ClusterView&, const Precedence&,
                                                 std::string_view, const Precedence&,
                                                 std::string_view);

}  // namespace cluster::jobs
