#include "master/operator/complete/demand.hpp"

#include <vector>

#include "master/operator/queries/tasks_of_view.hpp"
#include "master/operator/queries/view_counts.hpp"

namespace cluster::operators {

Demand demand_of(const View& view, const registry::CallerRights& rights, WallTime now) {
  LatestEnds ends;
  std::vector<wire::TaskRow> waiting;
  TasksOfView(view, rights).each({.launched = false}, [&](const KnownTask& task) {
    if (task.record == nullptr) {
      waiting.push_back(*task.waiting);
    } else {
      ends.add(task.record->agent, task.record->status.at);
    }
    return true;
  });
  const auto agents = answer(wire::GetAgents{}, view, rights).get<wire::AgentRows>();
  return demand_of(agents, waiting, ends, now, jobs_visible_in(view, rights));
}

}  // namespace cluster::operators
