// Says which reservations of an agent the tasks of jobs may use (`TaskSettings::reserved`). Pure.
#pragma once

#include <string>
#include <vector>

#include "api/model/agent_resources.hpp"
#include "api/model/importance.hpp"
#include "api/model/records.hpp"

namespace cluster {

inline bool uses_reserved(const StageSpec& stage) {
  return stage.settings.reserved != ReservedResources::never && !is_best_effort(stage);
}
inline bool uses_only_reserved(const StageSpec& stage) {
  return uses_reserved(stage) && stage.settings.reserved == ReservedResources::only;
}

// Returns what jobs can get of the agent while these tasks run there. It omits reservations with
// labels or volumes, which belong to frameworks.
AgentResources free_for_jobs(const AgentRecord&, const std::vector<const TaskRecord*>& tasks = {});
// The same for tasks that hold `held` together, of which they have `taken` from reservations.
AgentResources free_for_jobs(const AgentRecord&, Resources held,
                             const std::vector<Reservation>& taken);

// Sums what a task of the stage may use of such a result.
Resources usable_by(const StageSpec&, const Resources& unreserved, const std::vector<Reservation>&);
inline Resources usable_by(const StageSpec& stage, const AgentResources& free) {
  return usable_by(stage, free.unreserved, free.reserved);
}
// Returns what the stage may use of the agent if nothing else runs there.
Resources usable_total(const StageSpec&, const AgentRecord&);
// Returns what the stage gains when a task of a job ends.
Resources usable_after(const StageSpec&, const TaskRecord&);

// Divides a task's need: it takes all that it can from `free`, the innermost reservations first.
AgentResources split_need(const StageSpec&, Resources need, const std::vector<Reservation>& free);

// Says how reservations keep the stage from an agent that is large enough; empty if they do not.
std::string why_reservations_exclude(const StageSpec&, const AgentRecord&);

}  // namespace cluster
